import type { RowDataPacket } from 'mysql2/promise';
import type { Account } from '../../drills/gateway/database.ts';
import { connectSql, type SqlSession } from '../../drills/harness/sql.ts';

export const connect = ({ host, port, user, password, database }: Account): Promise<SqlSession> =>
  connectSql({ host, port, user, password, database, allowPublicKeyRetrieval: true });

/**
 * Returns the definitions of all tables that the account can see. Also returns the rows of the
 * table `tags`, because the test application's schema migrations change that table's primary key.
 */
export async function schemaOf(account: Account): Promise<string> {
  using sql = await connect(account);
  const select = async (text: string, table?: unknown): Promise<unknown[][]> =>
    (await sql.query<RowDataPacket[][]>({ sql: text, rowsAsArray: true }, [table]))[0];
  const lines: unknown[][] = [];
  for (const [table] of await select('SHOW TABLES')) {
    lines.push(...(await select('SHOW CREATE TABLE ??', table)));
    if (table === 'tags') lines.push(...(await select('SELECT * FROM tags ORDER BY code')));
  }
  if (lines.length === 0) throw new Error(`No table was created in ${account.database}`);
  return lines.join('\n');
}
