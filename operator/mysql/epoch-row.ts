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
 * Upserts the epoch row, but never lowers the epoch: the statement may arrive late from an operator
 * that was frozen.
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

/** Creates the service's schema, the operator's schema and the epoch table, if they are missing. */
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
 * Version 0.1.0 kept the epoch row in the service's database, where the service could write it.
 * These statements move the row to the operator's database during a promotion. A rolling update can
 * combine old and new operators, services and members in any way. That is safe, because each member
 * always has exactly one epoch row, which all versions read and write.
 *
 * The move is one atomic RENAME. Before the RENAME, the new table is empty, so new readers fall
 * back to the old table. Afterward, the old name is a view of the new table, for old readers.
 *
 * The view runs with the invoker's privileges. So the service cannot write the row under either
 * name, while an old operator can write it under both. The grants are replicated before the move,
 * so they also reach members that were started by 0.1.0.
 *
 * No client is connected during the move, because the member is being promoted. The replica's
 * acknowledgment of the new epoch row also covers the move. If the promotion fails, another member
 * still has the old table, and the next promotion starts over. Transactions that only the failed
 * member has are errant, as usual.
 *
 * If 0.1.0 started the promoted member, the operator lacks the privileges for the move, and the row
 * stays until the next promotion. This code and the view can be removed once upgrades from 0.1.0
 * are no longer supported.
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

/** Moves the epoch row of version 0.1.0 into the operator's database, if privileges allow. */
export async function moveEpochRow(run: Run): Promise<void> {
  try {
    for (const statement of MOVE) await run(statement, CREATE_MS);
  } catch (error) {
    if (errnoOf(error) !== ER_DBACCESS_DENIED) throw error;
  }
}

/** MySQL's errors for an unknown database or table, and for denied access to either. */
const MISSING = new Set([1044, 1049, 1142, 1146]);

/** Whether an error means that the queried epoch table is missing or inaccessible. */
export const isElsewhere = (error: unknown): boolean => MISSING.has(errnoOf(error) ?? 0);

/** Runs a task on the epoch table, falling back to the table of version 0.1.0. */
const inItsPlace = <T>(task: (table: string) => Promise<T>): Promise<T> =>
  task(EPOCH_TABLE).catch((error: unknown) => {
    if (isElsewhere(error)) return task(OLD_EPOCH_TABLE);
    throw error;
  });

/**
 * Commits a no-op transaction and waits for a replica's acknowledgment, which proves that the
 * replica also has all earlier commits. The transaction locks no row, so it blocks no other session
 * while waiting.
 */
export async function commitNothing(
  session: AdminSession,
  deadlineMs = ACKNOWLEDGED_MS,
): Promise<void> {
  await session.query('FLUSH OPTIMIZER_COSTS', deadlineMs);
}

/**
 * Writes the epoch row, which records a member's promotion, and waits until a replica acknowledges
 * the commit.
 * @throws Error if a concurrent promotion committed first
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
