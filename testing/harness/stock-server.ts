import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { seriesOf } from '../../common/mysql/series.ts';
import { CACHE_DIR } from '../../common/paths.ts';
import { findInstalled } from '../../common/servers/programs/installed.ts';
import { askVersion } from '../../common/servers/programs/version.ts';
import { argvOf, type Program } from '../../common/system/run.ts';
import { sourceServer, type Server } from '../../data/migrate/server.ts';
import { freePorts } from '../../drills/harness/ports.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { ServerProcess, startGuardian } from './process.ts';
import { testPrograms } from './servers.ts';
import { createStockData } from './stock-data.ts';

export type Series = '8.0' | '8.4' | '9.7';

const VARIABLES = { '8.0': 'MYSQL_80_DIR', '8.4': 'MYSQL_84_DIR' };

/** The MySQL that holdfast itself runs. Undefined before its first download. */
const OWN_VERSION = (await findInstalled('mysql', { cacheDir: CACHE_DIR }))?.['mysqld']?.version;

/** Returns a reason to skip a test if this MySQL release series is not installed, or else false. */
export function skipWithout(series: Series): string | false {
  if (series === '9.7')
    return seriesOf(OWN_VERSION ?? series) !== series && 'needs MySQL 9.7 on PATH';
  return !process.env[VARIABLES[series]] && `needs the setting ${VARIABLES[series]}`;
}

/**
 * Finds the mysqld of a MySQL release series.
 * @throws Error if the mysqld found belongs to another series
 */
async function mysqldOf(series: Series | 'any'): Promise<Program> {
  const { mysqld: installed } = await testPrograms();
  if (series === 'any') return installed;
  const mysqld = series === '9.7' ? installed : await mysqldIn(VARIABLES[series]);
  if (seriesOf(mysqld.version) === series) return mysqld;
  const remedy = series === '9.7' ? 'Put it on PATH' : `Set ${VARIABLES[series]} to its directory`;
  throw new Error(
    `MySQL ${series} is required, but the version of ${mysqld.command.at(-1)} is ${mysqld.version}. ${remedy}.`,
  );
}

async function mysqldIn(variable: string): Promise<Program> {
  const command = [join(process.env[variable] ?? '', 'bin/mysqld')];
  const mysqld = { version: 'unknown', command, extraArgs: [], env: {} };
  return { ...mysqld, version: (await askVersion('mysql', mysqld)) ?? mysqld.version };
}

const defaults = (): string => `[mysqld]
user = ${userInfo().username}
# The default directory exists only where a package has installed MySQL.
secure_file_priv = NULL
# MySQL's defaults, which some builds replace with utf8mb3.
character_set_server = utf8mb4
collation_server = utf8mb4_0900_ai_ci
# All servers on a machine share the low fs.aio-max-nr limit.
innodb_use_native_aio = OFF
loose_mysqlx = OFF
`;

export interface PlainOptions {
  /** Default: `any`, the MySQL that holdfast itself runs, whatever its version. */
  readonly series?: Series | 'any';
  /**
   * Whether GTIDs are enabled. `default` leaves `gtid_mode` and `enforce_gtid_consistency` unset.
   * Default: true.
   */
  readonly gtids?: boolean | 'default';
  /** Arguments of mysqld. */
  readonly options?: readonly string[];
  /** Further lines of my.cnf. They do not apply to the initialization. */
  readonly config?: string;
  /** Default: a free port. */
  readonly port?: number;
  /** Additional environment variables of mysqld. They do not apply to the initialization. */
  readonly env?: Readonly<Record<string, string>>;
}

/** A stock MySQL server on loopback that can be killed. Its root has no password. */
export async function startPlainServer({
  series = 'any',
  gtids = true,
  options = [],
  config = '',
  port: chosenPort,
  env,
}: PlainOptions = {}) {
  const mysqld = await mysqldOf(series);
  const guardian = startGuardian('plain');
  const port = chosenPort ?? (await freePorts(1))[0] ?? 0;
  const socketPath = join(guardian.directory, 'mysqld.sock');
  const dataDir = join(guardian.directory, 'data');
  const optionFile = join(guardian.directory, 'my.cnf');
  const mode = gtids === true ? 'ON' : 'OFF';
  const common = [
    `--defaults-file=${optionFile}`,
    `--datadir=${dataDir}`,
    ...(gtids === 'default' ? [] : [`--gtid-mode=${mode}`, `--enforce-gtid-consistency=${mode}`]),
    ...options,
  ];
  const listen = ['--bind-address=127.0.0.1', `--port=${port}`, `--socket=${socketPath}`];
  const log = join(guardian.directory, 'mysqld.log');
  const process = new ServerProcess(guardian, log);
  const connect = () => connectSql({ socketPath, user: 'root', multipleStatements: true });
  /**
   * Runs statements as root, in a new session.
   * @returns the rows of a single statement, or a list of results for several statements
   */
  async function sql<Row = Record<string, unknown>>(statements: string): Promise<Row[]> {
    using root = await connect();
    return (await root.query(statements))[0] as Row[];
  }
  async function start(): Promise<void> {
    process.spawn(argvOf(mysqld, [...common, ...listen]), { ...mysqld.env, TZ: 'UTC', ...env });
    const isSettled = async (): Promise<boolean> =>
      !process.running || (await sql('DO 1').then(() => true));
    await waitFor(`MySQL ${mysqld.version}`, isSettled, 90_000);
    if (!process.running)
      throw new Error(`mysqld exited during startup:\n${readFileSync(log, 'utf8').slice(-2000)}`);
  }
  writeFileSync(optionFile, defaults(), { mode: 0o600 });
  await createStockData(dataDir, { mysqld, optionFile, options });
  appendFileSync(optionFile, `${config}\n`);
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
