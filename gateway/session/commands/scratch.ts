import { ServerError } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import { CLEAR_INSERT_ID, CREATE_SCRATCH } from '../../procedures/results.ts';
import { COM, ERRNO } from '../../protocol/constants.ts';
import type { LoggedCommand } from '../transaction/log.ts';

/*
 * To replay a transaction, the gateway may need a temporary (scratch) table in the session. The
 * table is used to restore `ROW_COUNT()`, and to clear a `SET insert_id` value that a replayed
 * statement did not consume. The table is costly: MySQL creates a tablespace for each session that
 * has one, serially and with disk syncs. Creating the table inside the transaction also causes a
 * warning that the gateway must hide from the client.
 */

const readsRowCount = ({ statement: { uses, isReadOnly } }: LoggedCommand): boolean =>
  isReadOnly !== true && uses.includes('rowCount');

const reportsId = ({ statement, insertId }: LoggedCommand): boolean =>
  statement.insertion !== undefined && insertId !== 0n;

/**
 * Whether the client seems to have supplied an insert's AUTO_INCREMENT value itself, in the SQL or
 * as a parameter.
 */
function hasExplicitId({ command: { packet }, statement, insertId }: LoggedCommand): boolean {
  if (statement.insertion?.hasQuery === true || packet.includes(String(insertId))) return true;
  const id = Number(insertId);
  const encodings = [Uint32Array.of(id), Float64Array.of(id)];
  return (
    packet[0] === COM.execute &&
    encodings.some(({ buffer }) => packet.includes(Buffer.from(buffer)))
  );
}

export const mayNeedScratch = (entry: LoggedCommand): boolean =>
  readsRowCount(entry) || reportsId(entry);

const isLikelyToNeedScratch = (entry: LoggedCommand): boolean =>
  readsRowCount(entry) || (reportsId(entry) && hasExplicitId(entry));

/**
 * Whether to create the gateway's temporary table before replaying the transaction. If the table
 * were created inside the transaction, a later `ROLLBACK TO` would return an extra warning. The
 * replay would then fail, because each response must match the original response.
 */
export function needsScratchFirst(entries: readonly LoggedCommand[]): boolean {
  const rollsBack = entries.some(({ statement }) => statement.names.has('rollback'));
  return entries.some(rollsBack ? mayNeedScratch : isLikelyToNeedScratch);
}

/**
 * Clears an AUTO_INCREMENT ID that the gateway set with `SET insert_id`, but that no statement
 * consumed. Clearing needs the gateway's temporary table, which is created if it is missing.
 * @throws ServerError if MySQL returns an error; ConnectionLost if the connection fails
 */
export async function clearInsertId(backend: Backend): Promise<void> {
  const clear = `CALL ${CLEAR_INSERT_ID}()`;
  try {
    await backend.query(clear);
  } catch (error) {
    if (!(error instanceof ServerError) || error.errno !== ERRNO.noSuchTable) throw error;
    await backend.queries([CREATE_SCRATCH, clear]);
  }
}
