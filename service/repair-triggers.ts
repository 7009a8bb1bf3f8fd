import {
  type DriverError,
  type Migration,
  type Row,
  type Topology,
  systemClock,
} from '../common/mysql-client/index.ts';
import { LIST_TRIGGERS, TRIGGERS_PROCEDURE, triggerNames, triggerTimes } from './cache/coverage.ts';
import * as resources from './resources.ts';

const QUERY_MS = 5000;
const RETRY_MS = 200;
const ER_SP_DOES_NOT_EXIST = 1305;

/**
 * Returns schema migrations that recreate missing change feed triggers, which record row changes
 * for cache invalidation. A table can lose those triggers if it is restored from a dump made with
 * `--skip-triggers`. Waits until there is a primary.
 */
export async function triggerRepairs(
  topology: Topology,
  signal: AbortSignal,
): Promise<readonly Migration[]> {
  const triggers = await listTriggers(topology, signal);
  return Object.values(resources)
    .filter(({ resource }) => triggerTimes(resource.name, triggers) === undefined)
    .map(({ resource: { name, migration } }) => ({
      name: `${name}-triggers-${new Date().toISOString()}`,
      statements: [
        TRIGGERS_PROCEDURE,
        // Drop the triggers before the migration locks the resource's table. If RENAME TABLE has
        // replaced that table, the triggers are still attached to the old table, which the
        // migration does not lock.
        ...triggerNames(name).map((trigger) => `DROP TRIGGER IF EXISTS ${trigger}`),
        ...migration.statements,
      ],
    }));
}

async function listTriggers(topology: Topology, signal: AbortSignal): Promise<readonly Row[]> {
  for (;;) {
    const { pool } = await topology.waitForPrimary(signal);
    try {
      return (await pool.run(LIST_TRIGGERS, [], { deadlineMs: QUERY_MS, signal })).sets[0] ?? [];
    } catch (error) {
      if ((error as DriverError).errno === ER_SP_DOES_NOT_EXIST) return [];
      await systemClock.sleep(RETRY_MS, signal);
    }
  }
}
