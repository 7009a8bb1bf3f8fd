import {
  DATABASE,
  EPOCH_TABLE,
  OLD_EPOCH_TABLE,
  OPERATOR_DATABASE,
  USERS,
} from '../../common/names.ts';
import type { EpochRow } from '../decide/observation.ts';
import { errnoOf, type Row, type AdminSession } from './session.ts';

/** How long a commit may wait for its acknowledgment, ms. */
const ACKNOWLEDGED_MS = 5000;
const CHECK_MS = 2000;
const CREATE_MS = 5000;

const CREATE_TABLE = `CREATE TABLE IF NOT EXISTS ${EPOCH_TABLE} (
  id TINYINT UNSIGNED NOT NULL PRIMARY KEY CHECK (id = 1),
  epoch BIGINT UNSIGNED NOT NULL,
  member VARCHAR(64) NOT NULL,
  server_uuid CHAR(36) NOT NULL,
  promoted_at TIMESTAMP(6) NOT NULL)`;

/**
 * Never goes back to a lower epoch: the statement may come late, from an operator that stood
 * still.
 */
const writeRow = (table: string): string => `INSERT INTO ${table}
  (id, epoch, member, server_uuid, promoted_at)
  VALUES (1, ?, ?, @@global.server_uuid, NOW(6)) AS new
  ON DUPLICATE KEY UPDATE
    member = IF(new.epoch > epoch.epoch, new.member, epoch.member),
    server_uuid = IF(new.epoch > epoch.epoch, new.server_uuid, epoch.server_uuid),
    promoted_at = IF(new.epoch > epoch.epoch, new.promoted_at, epoch.promoted_at),
    epoch = GREATEST(new.epoch, epoch.epoch)`;

type Run = (sql: string, deadlineMs?: number) => Promise<readonly Row[]>;

/** Creates what is missing of the service's schema, the operator's, and the epoch row's table. */
export async function createEpochTable(run: Run): Promise<void> {
  const count = (schema: string): string => `(SELECT COUNT(*) FROM information_schema.schemata
    WHERE schema_name = '${schema}')`;
  const [found] = await run(
    `SELECT ${count(DATABASE)} AS service, ${count(OPERATOR_DATABASE)} AS operator`,
  );
  if (found?.['service'] !== 1) await run(`CREATE DATABASE ${DATABASE}`, CREATE_MS);
  if (found?.['operator'] !== 1) await run(`CREATE DATABASE ${OPERATOR_DATABASE}`, CREATE_MS);
  await run(CREATE_TABLE, CREATE_MS);
}

/*
 * Version 0.1.0 kept the row in the service's database, where the service could write it. It moves
 * when a newer operator promotes a member that a newer version has started. During a rolling update
 * old and new operators, services and members meet in any order. That is safe, since on each member
 * there is always one row, and all of them read and write that one:
 *
 * - The move is one atomic statement. Before it the new table is empty, and an empty one counts as
 *   missing: whoever knows the new place looks into the old one next. Behind it a view of the new
 *   table has the old name, for whoever knows only that.
 * - The view has the rights of its user. So the service can write the row under neither name, and
 *   an old operator still can under both.
 * - The rights come first, by the binlog: where the row has moved, they are there as well, also on
 *   a member that no newer version has started yet.
 * - No client is there: the member is being promoted. Its epoch row follows, and is acknowledged
 *   only with all that came before it. If the promotion fails, another member still has the old
 *   place, and the next promotion begins anew. What only this one has is errant, as always.
 *
 * Where the operator lacks the right, since an old version has started the member, the row stays
 * where it is until the next promotion. This can go, with the view, when updates from 0.1.0 are not
 * supported any more.
 */
const NEXT_VIEW = `${DATABASE}.epoch_next`;
const EMPTY_TABLE = `${OPERATOR_DATABASE}.epoch_empty`;
const MOVE: readonly string[] = [
  `GRANT ALL ON ${OPERATOR_DATABASE}.* TO '${USERS.operator}'@'%' WITH GRANT OPTION`,
  `GRANT SELECT ON ${OPERATOR_DATABASE}.* TO '${USERS.service}'@'%', '${USERS.migration}'@'%'`,
  `CREATE DATABASE IF NOT EXISTS ${OPERATOR_DATABASE}`,
  CREATE_TABLE,
  `CREATE OR REPLACE SQL SECURITY INVOKER VIEW ${NEXT_VIEW} AS SELECT * FROM ${EPOCH_TABLE}`,
  `DROP TABLE IF EXISTS ${EMPTY_TABLE}`,
  `RENAME TABLE ${EPOCH_TABLE} TO ${EMPTY_TABLE}, ${OLD_EPOCH_TABLE} TO ${EPOCH_TABLE},
    ${NEXT_VIEW} TO ${OLD_EPOCH_TABLE}`,
  `DROP TABLE ${EMPTY_TABLE}`,
];

const ER_DBACCESS_DENIED = 1044;

/** Moves the row of version 0.1.0 into the operator's database, if that is possible yet. */
export async function moveEpochRow(run: Run): Promise<void> {
  try {
    for (const statement of MOVE) await run(statement, CREATE_MS);
  } catch (error) {
    if (errnoOf(error) !== ER_DBACCESS_DENIED) throw error;
  }
}

/** Unknown database or table, or no right to look. */
const MISSING = new Set([1044, 1049, 1142, 1146]);

/** Whether an error says that the epoch row is not in a table. */
export const isElsewhere = (error: unknown): boolean => MISSING.has(errnoOf(error) ?? 0);

/** Does something with the table of the epoch row, in whichever of its two places it is. */
const inItsPlace = <T>(task: (table: string) => Promise<T>): Promise<T> =>
  task(EPOCH_TABLE).catch((error: unknown) => {
    if (isElsewhere(error)) return task(OLD_EPOCH_TABLE);
    throw error;
  });

/**
 * Commits something that changes nothing, and waits until it is acknowledged, with all before it.
 * It locks no row, so one that hangs is in nobody's way.
 */
export async function commitNothing(
  session: AdminSession,
  deadlineMs = ACKNOWLEDGED_MS,
): Promise<void> {
  await session.query('FLUSH OPTIMIZER_COSTS', deadlineMs);
}

/**
 * Writes the epoch row, and waits until it is acknowledged.
 * @throws Error when a concurrent promotion committed first
 */
export async function writeEpochRow(
  session: AdminSession,
  { member, epoch }: Pick<EpochRow, 'member' | 'epoch'>,
  deadlineMs = ACKNOWLEDGED_MS,
): Promise<void> {
  const table = await inItsPlace(async (place) => {
    await session.query(writeRow(place), deadlineMs, [epoch, member]);
    return place;
  });
  const check = `SELECT epoch, server_uuid = @@global.server_uuid AS own FROM ${table}`;
  const [row] = await session.query(check, CHECK_MS);
  if (Number(row?.['epoch']) === epoch && row?.['own'] === 1) return;
  const found = String(row?.['epoch']);
  throw new Error(
    `${member} has epoch ${found}, not ${epoch}: a concurrent promotion committed first`,
  );
}
