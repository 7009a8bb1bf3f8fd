import { RESERVE_REQUEST_FILE } from '../../common/mysql/reserve-request.ts';
import type { Clock } from '../ports.ts';
import type { AdminSession } from './session.ts';

const STATEMENT_MS = 5000;
/** The time for InnoDB's dump thread to read the file name, ms. */
const DUMP_MS = 500;
const NAME = 'innodb_buffer_pool_filename';

/**
 * Asks a full member to release its reserve. Like the kill request of `rewind-messages.ts`, this
 * dumps the buffer pool under a marker's name, which needs no lock. On a full disk the dump fails,
 * but truncates the file that common/servers/mysql/reserve.sh has prepared.
 */
export async function requestReserve(session: AdminSession, clock: Clock): Promise<void> {
  await session.query(
    `SET GLOBAL ${NAME} = '${RESERVE_REQUEST_FILE}', GLOBAL innodb_buffer_pool_dump_now = ON`,
    STATEMENT_MS,
  );
  await clock.sleep(DUMP_MS);
  // A kill request may have changed the name in the meantime.
  const [row] = await session.query(`SELECT @@global.${NAME} AS name`, STATEMENT_MS);
  if (row?.['name'] === RESERVE_REQUEST_FILE)
    await session.query(`SET GLOBAL ${NAME} = DEFAULT`, STATEMENT_MS);
}
