import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { createPool, type Pool, type RowDataPacket } from 'mysql2/promise';
import { unlessAborted } from '../../common/mysql-client/async.ts';
import { newSecret } from '../../common/security/secrets.ts';
import type { MemberDirectory } from '../../common/servers/mysql/files.ts';
import { argvOf, type Program } from '../../common/system/run.ts';
import type { ReaderConfig } from './config.ts';
import { AGENT_USER, prepareFiles } from './files.ts';

const START_POLL_MS = 100;
const QUERY_MS = 5000;
/** A reader's data survives a kill, so a slow shutdown is not worth waiting for. */
const STOP_MS = 10_000;

/** A reader's running mysqld. */
export interface Server extends AsyncDisposable {
  /** Aborted when mysqld exits. The reason has its last error. */
  readonly exited: AbortSignal;
  /** @throws Error if the statement fails, or takes too long */
  readonly query: (sql: string, values?: readonly unknown[]) => Promise<RowDataPacket | undefined>;
}

/**
 * Starts mysqld on a reader's data, and waits until it responds. It refuses clients at first.
 * @throws Error with mysqld's last error if it exits first
 */
export async function startServer(
  { mysqld, directory }: { readonly mysqld: Program; readonly directory: MemberDirectory },
  config: ReaderConfig,
  signal: AbortSignal,
): Promise<Server> {
  const password = newSecret();
  const [program = '', ...args] = argvOf(mysqld, await prepareFiles(directory, config, password));
  const env = { ...process.env, ...mysqld.env };
  const child = spawn(program, args, { stdio: ['ignore', 'inherit', 'pipe'], env });
  const exit = new AbortController();
  let lastError = '';
  createInterface(child.stderr).on('line', (line) => {
    process.stderr.write(`${line}\n`);
    const [, error] = /^(?:\S*mysqld: |.*\[ERROR\].*\] )(?!Aborting)(.*)/.exec(line) ?? [];
    if (error !== undefined) lastError = `: ${error}`;
  });
  const ended = once(child, 'close')
    .catch((error: Error) => (lastError = `: ${error.message}`))
    .then(() => exit.abort(new Error(`mysqld exited${lastError.slice(0, 300)}`)));
  const pool = createPool({
    socketPath: directory.socket,
    user: AGENT_USER,
    password,
    connectionLimit: 1,
  });
  const server: Server = {
    exited: exit.signal,
    query: (sql, values = []) => firstRow(pool, sql, values),
    async [Symbol.asyncDispose]() {
      // mysqld would wait two seconds for an open connection.
      void pool.end().catch(() => undefined);
      child.kill('SIGTERM');
      const timer = setTimeout(() => child.kill('SIGKILL'), STOP_MS);
      await ended;
      clearTimeout(timer);
    },
  };
  await using unlessStarted = new AsyncDisposableStack();
  unlessStarted.use(server);
  while ((await server.query('SELECT 1').catch(() => undefined)) === undefined) {
    exit.signal.throwIfAborted();
    await sleep(START_POLL_MS, undefined, { signal });
  }
  unlessStarted.move();
  return server;
}

async function firstRow(
  pool: Pool,
  sql: string,
  values: readonly unknown[],
): Promise<RowDataPacket | undefined> {
  const query = pool.query<RowDataPacket[]>(sql, [...values]);
  const [rows] = await unlessAborted(query, AbortSignal.timeout(QUERY_MS));
  return Array.isArray(rows) ? rows[0] : undefined;
}
