import { decodeHead } from '../../common/binlog/transaction-head.ts';
import { KILL_REQUEST_FILE } from '../../common/mysql/lineage.ts';
import { USERS } from '../../common/names.ts';
import type { BinlogTail, RewindOrder } from '../decide/rewind.ts';
import type { MemberControl } from './control.ts';

/*
 * The operator's side of servers/mysql/rewind.sh. Both reach the primary, so they exchange user
 * variables there. Only a session itself can set its variables, and they end with it.
 */

export interface RewindRequest extends BinlogTail {
  /** Random, so that an order applies to this request only. */
  readonly id: string;
}

export const REQUESTS_STATEMENT = `SELECT CONVERT(VARIABLE_VALUE USING ascii) AS request
  FROM performance_schema.threads JOIN performance_schema.user_variables_by_thread USING (THREAD_ID)
  WHERE PROCESSLIST_USER = '${USERS.supervisor}' AND VARIABLE_NAME = 'holdfast_rewind_request'`;

export const ORDER_STATEMENT = 'SET @holdfast_rewind_order = ?';

/**
 * No statement ends mysqld without committing its hung transactions. This one creates a file for its
 * supervisor: unlike other ways to do so, it takes no lock and leaves no setting after the restart.
 */
export const KILL_STATEMENT = `SET GLOBAL innodb_buffer_pool_filename = '${KILL_REQUEST_FILE}',
  GLOBAL innodb_buffer_pool_dump_now = ON`;
export const AFTER_KILL_STATEMENT = 'SET GLOBAL innodb_buffer_pool_filename = DEFAULT';

/** Without Buffer, since the simulation also runs in a browser. */
function bytesOf(hex: string): Uint8Array {
  const digit = (at: number): number => (hex.charCodeAt(at) & 15) + (hex.charCodeAt(at) >> 6) * 9;
  const bytes = new Uint8Array(hex.length >> 1);
  for (let at = 0; at < bytes.length; at += 1) bytes[at] = digit(at * 2) * 16 + digit(at * 2 + 1);
  return bytes;
}

/** @param text `ID MEMBER UUID SIZE MOST OFFSET:HEX,OFFSET:HEX,…` */
export function parseRequest(text: string): RewindRequest {
  const [id = '', member = '', serverUuid = '', size, most, list = ''] = text.split(' ');
  const matches = [...list.matchAll(/(\d+):([\da-f]*),/g)];
  const transactions = matches.flatMap(
    ([, offset, hex = '']) => decodeHead(Number(offset), bytesOf(hex)) ?? [],
  );
  const isWhole = matches.length < Number(most);
  return { id, member, serverUuid, size: Number(size), transactions, isWhole };
}

/** The requests that wait on the primary. */
export async function readRequests(primary: MemberControl): Promise<readonly RewindRequest[]> {
  const rows = await primary.run(REQUESTS_STATEMENT);
  return rows.map(({ request }) => parseRequest(String(request)));
}

function wordFor(order: RewindOrder): string {
  if (order.kind === 'read')
    return order.transactions.map(({ offset, headBytes }) => `${offset}+${headBytes}`).join(',');
  return order.kind === 'cut' ? String(order.offset) : order.kind;
}

export async function sendOrder(
  primary: MemberControl,
  { id }: RewindRequest,
  order: RewindOrder,
): Promise<void> {
  await primary.run(ORDER_STATEMENT, undefined, [`${id} ${wordFor(order)}`]);
}
