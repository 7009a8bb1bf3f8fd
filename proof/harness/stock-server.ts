import { userInfo } from 'node:os';
import { join } from 'node:path';
import { argvOf, run, type Program } from '../../common/system/run.ts';
import { sourceServer, type Server } from '../../migrate/server.ts';
import { freePorts } from './ports.ts';
import { ServerProcess, startGuardian } from './process.ts';
import { testPrograms } from './servers.ts';
import { connectSql } from './sql.ts';
import { waitFor } from './wait.ts';

export type Series = '8.0' | '8.4' | '9.7';

const VARIABLES = { '8.0': 'MYSQL_80_DIR', '8.4': 'MYSQL_84_DIR' };

/** The `skip` option of a test that needs this series. */
export const skipWithout = (series: Series): string | false =>
  series !== '9.7' && !process.env[VARIABLES[series]] && `needs the setting ${VARIABLES[series]}`;

async function mysqldOf(series: Series): Promise<Program> {
  const { mysqld } = await testPrograms();
  if (series === '9.7') return mysqld;
  const command = [join(process.env[VARIABLES[series]] ?? '', 'bin/mysqld')];
  return { version: series, command, extraArgs: [], env: {} };
}

export interface PlainOptions {
  readonly series?: Series;
  readonly gtids?: boolean;
  readonly options?: readonly string[];
}

/** A stock MySQL server on loopback that can be killed. Its root has no password. */
export async function startPlainServer({
  series = '9.7',
  gtids = true,
  options = [],
}: PlainOptions = {}) {
  const mysqld = await mysqldOf(series);
  const guardian = startGuardian('plain');
  const [port = 0] = await freePorts(1);
  const socketPath = join(guardian.directory, 'mysqld.sock');
  const common = [
    '--no-defaults',
    `--user=${userInfo().username}`,
    `--datadir=${join(guardian.directory, 'data')}`,
    '--secure-file-priv=NULL',
    '--character-set-server=utf8mb4',
    '--collation-server=utf8mb4_0900_ai_ci',
    '--innodb-use-native-aio=OFF',
    `--gtid-mode=${gtids ? 'ON' : 'OFF'}`,
    `--enforce-gtid-consistency=${gtids ? 'ON' : 'OFF'}`,
    ...options,
  ];
  const listen = [
    '--bind-address=127.0.0.1',
    `--port=${port}`,
    `--socket=${socketPath}`,
    '--loose-mysqlx=OFF',
  ];
  const process = new ServerProcess(guardian, join(guardian.directory, 'mysqld.log'));
  const connect = () => connectSql({ socketPath, user: 'root', multipleStatements: true });
  /** Runs statements as root, in a new session. @returns the rows, or for several a list of results */
  async function sql<Row = Record<string, unknown>>(statements: string): Promise<Row[]> {
    using root = await connect();
    return (await root.query(statements))[0] as Row[];
  }
  async function start(): Promise<void> {
    process.spawn(argvOf(mysqld, [...common, ...listen]), { ...mysqld.env, TZ: 'UTC' });
    await waitFor(`MySQL ${series}`, () => sql('DO 1').then(() => true), 90_000, 100);
  }
  await run(argvOf(mysqld, [...common, '--initialize-insecure']), { env: mysqld.env });
  await start();
  const login = { host: '127.0.0.1', port, user: 'root', password: '' };
  return {
    directory: guardian.directory,
    port,
    socketPath,
    login,
    process,
    start,
    connect,
    sql,
    as: (kind: Server['kind'], account = {}): Server => ({
      ...sourceServer({ ...login, ...account }),
      kind,
    }),
    [Symbol.asyncDispose]: () => guardian.end(),
  };
}

export type PlainServer = Awaited<ReturnType<typeof startPlainServer>>;
