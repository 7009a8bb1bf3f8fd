import { createInterface } from 'node:readline';
import { createConnection, type Connection, type ConnectionOptions } from 'mysql2/promise';

/*
 * Holds mysql2 connections for a drill. Each line of its input is a Request, and each line of its
 * output a Response. It also runs in a pod, so it imports nothing of holdfast.
 */

export type Command = { readonly connection: number } & (
  | { readonly login: ConnectionOptions }
  /** Runs as a prepared statement if `values` is not empty. */
  | { readonly sql: string; readonly values: (string | number)[] }
);

type Request = Command & { readonly id: number };

export type Response = { readonly id: number } &
  /**
   * `value` is the connection ID after a login. After a statement, it is the result set's first
   * value (0 if there are no rows), or else the insert ID.
   */
  (
    | { readonly value: number }
    | { readonly error: string; readonly errno: number; readonly isClosed: boolean }
  );

const connections = new Map<number, Connection>();

async function execute(command: Command): Promise<number> {
  const connection = connections.get(command.connection);
  if ('login' in command) {
    connection?.destroy();
    const opened = await createConnection({ ...command.login, rowsAsArray: true });
    // Ignore connection errors here, because the next statement reports them.
    opened.on('error', () => undefined);
    connections.set(command.connection, opened);
    return opened.threadId;
  }
  if (connection === undefined) throw new Error('The connection was never opened');
  const { sql, values } = command;
  const [result] = await (values.length === 0
    ? connection.query(sql)
    : connection.execute(sql, values));
  return Array.isArray(result) ? Number((result as unknown[][])[0]?.[0] ?? 0) : result.insertId;
}

async function respondTo({ id, ...command }: Request): Promise<Response> {
  try {
    return { id, value: await execute(command) };
  } catch (error) {
    const { message, errno = 0, sqlState } = error as Error & { errno?: number; sqlState?: string };
    // Class 08 is "connection exception". The driver's own errors have no SQLSTATE.
    return { id, error: message, errno, isClosed: sqlState?.startsWith('08') ?? true };
  }
}

for await (const line of createInterface(process.stdin))
  void respondTo(JSON.parse(line) as Request).then((response) =>
    process.stdout.write(`${JSON.stringify(response)}\n`),
  );
process.exit();
