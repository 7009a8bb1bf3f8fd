import type { AdminSession } from '../mysql/session.ts';
import { parseEventStatement, type EventStatement } from './event-statement.ts';

export const DEADLINE_MS = 30_000;
/** Binlog events per query: few enough not to delay the control loop. */
const PAGE = 2000;
/** Once this many bytes have been read, no older binary log is opened. */
export const MOST_BYTES = 256 * 2 ** 20;

/**
 * Reads the statements about scheduled events from a member's binlogs, beginning with the newest
 * file.
 * @param isEnough called after each file with all statements so far
 * @returns the statements, oldest first
 */
export async function readEventStatements(
  session: AdminSession,
  isEnough: (statements: readonly EventStatement[]) => boolean,
): Promise<readonly EventStatement[]> {
  let statements: readonly EventStatement[] = [];
  let bytes = 0;
  for (const file of (await session.query('SHOW BINARY LOGS', DEADLINE_MS)).toReversed()) {
    const size = Number(file['File_size']);
    statements = [...(await readFile(session, String(file['Log_name']), size)), ...statements];
    bytes += size;
    if (isEnough(statements) || bytes >= MOST_BYTES) break;
  }
  return statements;
}

async function readFile(
  session: AdminSession,
  file: string,
  size: number,
): Promise<readonly EventStatement[]> {
  const statements: EventStatement[] = [];
  for (let position = 4; position < size;) {
    const rows = await session.query('SHOW BINLOG EVENTS IN ? FROM ? LIMIT ?', DEADLINE_MS, [
      file,
      position,
      PAGE,
    ]);
    for (const { Event_type: type, Info: info } of rows) {
      const isCandidate = type === 'Query' && /event/i.test(String(info));
      const statement = isCandidate ? parseEventStatement(String(info)) : undefined;
      if (statement !== undefined) statements.push(statement);
    }
    // If this page of binlog events ended inside a compressed transaction, the next page skips the
    // rest of the transaction. That is harmless: only DDL matters here, and DDL is never
    // compressed.
    const next = Number(rows.at(-1)?.['End_log_pos'] ?? size);
    position = next > position ? next : size;
  }
  return statements;
}
