import { decodeHead } from '../../common/binlog/transaction-head.ts';
import { KILL_REQUEST_FILE } from '../../common/mysql/kill-request.ts';
import { USERS } from '../../common/names.ts';
import type { BinlogTail, RewindCommand } from '../decide/repair/rewind.ts';
import type { MemberControl } from './control.ts';

/*
 * The operator's side of the protocol that tells a crashed old primary where to truncate its binary
 * log. The other side is common/servers/mysql/rewind.sh. The operator and the script can both reach the
 * new primary, so they exchange messages in user variables there. A user variable can be set only
 * by its own session, and disappears when that session ends.
 */

export interface RewindRequest extends BinlogTail {
  /** A random ID, so that the operator's response applies to this request only. */
  readonly id: string;
}

export const REQUESTS_STATEMENT = `SELECT CONVERT(VARIABLE_VALUE USING ascii) AS request
  FROM performance_schema.threads JOIN performance_schema.user_variables_by_thread USING (THREAD_ID)
  WHERE PROCESSLIST_USER = '${USERS.supervisor}' AND VARIABLE_NAME = 'holdfast_rewind_request'`;

export const COMMAND_STATEMENT = 'SET @holdfast_rewind_order = ?';

/**
 * Creates the marker file that tells mysqld's supervisor to kill mysqld. A kill is needed because
 * any shutdown through SQL would commit the transactions that still await a replica's
 * acknowledgment.
 * The statement creates the file by dumping the buffer pool under the marker's name. Unlike other
 * ways to create a file through SQL, a dump takes no lock and leaves no setting behind after the
 * restart. One thread both loads and dumps the buffer pool, so a running load is aborted first.
 */
export const KILL_STATEMENT = `SET GLOBAL innodb_buffer_pool_load_abort = ON,
  GLOBAL innodb_buffer_pool_filename = '${KILL_REQUEST_FILE}',
  GLOBAL innodb_buffer_pool_dump_now = ON`;
export const AFTER_KILL_STATEMENT = 'SET GLOBAL innodb_buffer_pool_filename = DEFAULT';

/**
 * Parses the request in which a crashed member sends the end of its binary log.
 * @param text `ID MEMBER UUID SIZE MOST OFFSET:HEX,OFFSET:HEX,…`, where SIZE is the file size, MOST
 * the maximum number of pairs, and each pair a transaction's offset and first bytes
 */
export function parseRequest(text: string): RewindRequest {
  const [id = '', member = '', serverUuid = '', size, most, list = ''] = text.split(' ');
  const matches = [...list.matchAll(/(\d+):([\da-f]*),/g)];
  const transactions = matches.flatMap(
    ([, offset, hex = '']) => decodeHead(Number(offset), Buffer.from(hex, 'hex')) ?? [],
  );
  const isWhole = matches.length < Number(most);
  return { id, member, serverUuid, size: Number(size), transactions, isWhole };
}

/** Reads the pending rewind requests from the primary. */
export async function readRequests(primary: MemberControl): Promise<readonly RewindRequest[]> {
  const rows = await primary.run(REQUESTS_STATEMENT);
  return rows.map(({ request }) => parseRequest(String(request)));
}

function wordFor(command: RewindCommand): string {
  if (command.kind === 'read')
    return command.transactions.map(({ offset, headBytes }) => `${offset}+${headBytes}`).join(',');
  if (command.kind !== 'cut') return command.kind;
  return command.isUuidReusable === true ? `reusable ${command.offset}` : String(command.offset);
}

export async function sendCommand(
  primary: MemberControl,
  { id }: RewindRequest,
  command: RewindCommand,
): Promise<void> {
  await primary.run(COMMAND_STATEMENT, undefined, [`${id} ${wordFor(command)}`]);
}
