import { Problem } from '../../common/errors/problem.ts';
import { isReservedDatabase } from '../../common/mysql/database-names.ts';
import { print, type Where } from '../../common/terminal/command.ts';
import { printable } from '../../common/terminal/printable.ts';
import type { Plan } from '../../data/import/plan.ts';
import { adopt } from '../../platform/maintenance/databases/adopt.ts';
import { ownersOf } from '../../platform/maintenance/databases/observe.ts';
import { adapterAt } from '../../platform/maintenance/databases/placement.ts';
import { onPrimary } from '../../platform/maintenance/databases/primary.ts';
import { adaptersOf, installationOf } from './adapters.ts';

/**
 * Makes each database's application account the DEFINER of its imported views, routines, triggers
 * and events.
 * @throws Problem when that change was interrupted
 */
export async function transferToOwners(where: Where, plan: Plan): Promise<void> {
  for (const { target: database, objects } of plan.databases.values()) {
    if (objects.size === 0 || isReservedDatabase(database)) continue;
    const later = printable(
      `npx holdfast database create ${database} makes its account the owner of the imported objects.`,
    );
    const transfer = { hasBegun: false };
    try {
      using adapters = await adaptersOf(installationOf(where));
      const operation = `Transferring the objects of ${printable(database)}`;
      const lines = await onPrimary(
        adapterAt(adapters, where.shard ?? 0),
        operation,
        async ({ query, read }) => {
          const owners = await ownersOf(query, database);
          const user = owners.length > 1 ? (await read(database))?.user : owners[0];
          if (user === undefined || !owners.includes(user)) return [later];
          transfer.hasBegun = true;
          return adopt(query, { user, database });
        },
      );
      for (const line of lines) print(line);
    } catch (cause) {
      const { message } = cause as Error;
      if (transfer.hasBegun)
        throw new Problem(
          `${message}\nThe rows are imported, but a routine or a trigger may be missing until ${later}`,
          { code: 'IMPORT_FAILED', cause },
        );
      // Changing the definers failed before any object was modified, so only warn: the import
      // itself is complete. The user may just lack the extra RBAC permissions for this step.
      print(`Warning: ${message} ${later}`);
    }
  }
}
