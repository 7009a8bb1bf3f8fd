import { literals } from '../../../common/sql/quote.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import { type Cursor, CURSOR, type Recopy, withApplyLock } from '../cursor.ts';
import { Refused } from '../errors.ts';
import type { Direction } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { isVisibleTable } from '../statements/catalog.ts';
import { distinct, pathOf } from './names.ts';

/* The start and the end of a recopy, as changes to the cursor. */

const REMEMBERED_REQUESTS = 10;

/**
 * Asks the follower to copy tables again, in addition to any that it is copying. Idempotent.
 * @param id appears in {@link Cursor.recopied} once the tables are complete
 * @throws Refused if a name is not that of a migrated table
 */
export async function requestRecopy(
  direction: Direction,
  id: string,
  tables: readonly Named[],
  signal: AbortSignal,
): Promise<void> {
  using origin = await MigrationSession.open(direction.origin, signal);
  using destination = await MigrationSession.open(direction.destination, signal);
  const folds = (await origin.value('SELECT @@lower_case_table_names')) === '1';
  const stored = (name: string): string => (folds ? name.toLowerCase() : name);
  const named = tables.map(({ database, name }) => ({
    database: stored(database),
    name: stored(name),
  }));
  for (const table of named) {
    const isMigrated =
      direction.databases.includes(table.database) &&
      ((await isVisibleTable(origin, table)) || (await isVisibleTable(destination, table)));
    if (!isMigrated)
      throw new Refused(
        `Cannot copy ${pathOf(table)} again: it is not a table of ${direction.databases.join(', ')}. Check the name.`,
      );
  }
  await requireTriggerCreation(origin, destination, direction.databases);
  await withApplyLock(destination, async () => {
    const cursor = await CURSOR.read(destination);
    if (cursor === undefined)
      throw new Refused(
        `Cannot copy tables again: the ${destination.server.kind} is not following. Check npx holdfast migrate status.`,
      );
    const { recopy: last, recopied = [] } = cursor.value;
    if (recopied.includes(id)) return;
    const recopy: Recopy = {
      ...last,
      requests: [...new Set([...(last?.requests ?? []), id])],
      tables: distinct([...(last?.tables ?? []), ...named]),
    };
    // A new `lastDdl` aborts any cutover that relies on an earlier verification.
    await CURSOR.replace(destination, cursor, { ...cursor.value, recopy, lastDdl: id });
  });
  await destination.confirm();
}

/**
 * Refuses before any table is dropped if the destination would then reject its triggers. All
 * triggers count, because related tables can be copied too.
 */
async function requireTriggerCreation(
  origin: MigrationSession,
  destination: MigrationSession,
  databases: readonly string[],
): Promise<void> {
  if (destination.server.kind !== 'source') return;
  const isAllowed =
    await destination.value(`SELECT @@log_bin_trust_function_creators OR Super_priv = 'Y'
    FROM mysql.user WHERE CONCAT(User, '@', Host) = CURRENT_USER()`);
  const hasTriggers = await origin.value(
    `SELECT 1 FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA IN ${literals(databases)} LIMIT 1`,
  );
  if (isAllowed !== '1' && hasTriggers !== undefined)
    throw new Refused(
      'Cannot copy tables again: the source would reject their triggers. Run there:\n  SET PERSIST log_bin_trust_function_creators = ON;',
    );
}

/** The cursor after the tables were copied. Those that were requested meanwhile remain to be done. */
export function completed(
  cursor: Cursor,
  { requests, tables }: Recopy,
  copied: readonly Named[],
): Cursor {
  const done = new Set(copied.map(pathOf));
  const left = tables.filter((table) => !done.has(pathOf(table)));
  if (left.length > 0) return { ...cursor, recopy: { requests, tables: left } };
  const recopied = [...(cursor.recopied ?? []), ...requests].slice(-REMEMBERED_REQUESTS);
  return { ...cursor, recopy: undefined, recopied };
}
