import { DATABASE, EPOCH_TABLE, OPERATOR_DATABASE } from '../../common/names.ts';
import { MOVE_EPOCH_ROW } from '../../common/upgrades/epoch-table.ts';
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
const WRITE_ROW = `INSERT INTO ${EPOCH_TABLE}
  (id, epoch, member, server_uuid, promoted_at)
  VALUES (1, ?, ?, @@global.server_uuid, NOW(6)) AS new
  ON DUPLICATE KEY UPDATE
    member = IF(new.epoch > epoch.epoch, new.member, epoch.member),
    server_uuid = IF(new.epoch > epoch.epoch, new.server_uuid, epoch.server_uuid),
    promoted_at = IF(new.epoch > epoch.epoch, new.promoted_at, epoch.promoted_at),
    epoch = GREATEST(new.epoch, epoch.epoch)`;

/** Like `WRITE_ROW`, but leaves a row with the given `member` as it is. */
const REPLACE_ROW = `UPDATE ${EPOCH_TABLE}
  SET epoch = ?, member = ?, server_uuid = @@global.server_uuid, promoted_at = NOW(6)
  WHERE id = 1 AND member <> ? AND epoch < ?`;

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

/** Creates the epoch table from the one in the service's schema. */
export async function moveEpochRow(run: Run): Promise<void> {
  await createEpochTable(run);
  for (const statement of MOVE_EPOCH_ROW) await run(statement, CREATE_MS);
}

/** MySQL's errors for an unknown database or table, and for denied access to either. */
const MISSING = new Set([1044, 1049, 1142, 1146]);

/** Whether an error means that the queried epoch table is missing or inaccessible. */
export const isElsewhere = (error: unknown): boolean => MISSING.has(errnoOf(error) ?? 0);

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
 * the commit. With `unless`, it does not replace a row whose `member` has that value.
 * @throws Error if a concurrent promotion committed first
 */
export async function writeEpochRow(
  session: AdminSession,
  {
    member,
    epoch,
    unless,
  }: Pick<EpochRow, 'member' | 'epoch'> & { readonly unless?: string | undefined },
  deadlineMs = ACKNOWLEDGED_MS,
): Promise<void> {
  if (unless === undefined) await session.query(WRITE_ROW, deadlineMs, [epoch, member]);
  else await session.query(REPLACE_ROW, deadlineMs, [epoch, member, unless, epoch]);
  const check = `SELECT epoch, server_uuid = @@global.server_uuid AS own FROM ${EPOCH_TABLE}`;
  const [row] = await session.query(check, CHECK_MS);
  if (Number(row?.['epoch']) === epoch && row?.['own'] === 1) return;
  const found = String(row?.['epoch']);
  throw new Error(
    `${member} has epoch ${found}, not ${epoch}: a concurrent promotion committed first`,
  );
}
