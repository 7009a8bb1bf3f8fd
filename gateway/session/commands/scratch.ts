import type { Backend } from '../../backend.ts';
import { ServerError } from '../../errors.ts';
import { CLEAR_INSERT_ID, CREATE_SCRATCH } from '../../procedures/results.ts';
import { COM, ERRNO } from '../../protocol/constants.ts';
import type { LoggedCommand } from '../transaction/log.ts';

/*
 * A replay needs the gateway's temporary (scratch) table to restore `ROW_COUNT()`, and to clear a
 * forced ID that a statement did not use. The table is costly: MySQL creates a tablespace for each
 * such session, serially and with disk syncs. Creating it inside the transaction also causes a
 * warning that the gateway must hide.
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
 * Whether to create the temporary table before the transaction. Creating it later causes a warning,
 * which would change the checksum of a `ROLLBACK TO`.
 */
export function needsScratchFirst(entries: readonly LoggedCommand[]): boolean {
  const rollsBack = entries.some(({ statement }) => statement.names.has('rollback'));
  return entries.some(rollsBack ? mayNeedScratch : isLikelyToNeedScratch);
}

/** @throws ServerError, ConnectionLost */
export async function clearInsertId(backend: Backend): Promise<void> {
  const clear = `CALL ${CLEAR_INSERT_ID}()`;
  try {
    await backend.query(clear);
  } catch (error) {
    if (!(error instanceof ServerError) || error.errno !== ERRNO.noSuchTable) throw error;
    await backend.queries([CREATE_SCRATCH, clear]);
  }
}
