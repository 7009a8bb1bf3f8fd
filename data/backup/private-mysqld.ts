import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { type Pool, type RowDataPacket, createPool } from 'mysql2/promise';
import { Problem, saysDiskFull } from '../../common/errors/problem.ts';
import { newSecret } from '../../common/security/secrets.ts';
import { INSTALL_CLASSIC_HASHING } from '../../common/servers/mysql/classic-hashing.ts';
import type { MemberDirectory } from '../../common/servers/mysql/files.ts';
import { LOAD_FOREIGN_KEYS } from '../../common/servers/mysql/foreign-keys.ts';
import { hasLowerCaseNames, LOWER_CASE_ARGUMENT } from '../../common/servers/mysql/name-case.ts';
import { renderSettings } from '../../common/servers/mysql/settings.ts';
import { commandLine, signalProcess } from '../../common/system/processes.ts';
import { type Program, argvOf } from '../../common/system/run.ts';
import { type ReplaySettings, argumentsOf } from './restore/replay-settings.ts';

/** A temporary mysqld that runs on a member directory and that only this process can connect to. */
export interface PrivateMysqld {
  /** Runs one or more statements. Calls may run concurrently. */
  readonly query: (sql: string, values?: readonly unknown[]) => Promise<readonly RowDataPacket[]>;
  /** Restarts the server with these settings, unless it already has them. */
  readonly configure: (settings: ReplaySettings) => Promise<void>;
  /** Shuts the server down cleanly, which flushes all data to disk. */
  readonly stop: () => Promise<void>;
  /** Kills the server. Its data must not be used afterward. */
  readonly kill: () => Promise<void>;
}

/** The buffer pool that fits beside a running installation, and into the backup pod. */
export const SMALL_POOL_MIB = 256;

export interface PrivateMysqldOptions {
  readonly mysqld: Program;
  readonly directory: MemberDirectory;
  readonly settings?: ReplaySettings | undefined;
  /** Default: {@link SMALL_POOL_MIB}. */
  readonly bufferPoolMiB?: number | undefined;
  /** Aborting kills the server. */
  readonly signal: AbortSignal;
}

/**
 * The options in which this temporary mysqld differs from a cluster member. They trade durability
 * for speed, because after a power failure the backup or restore simply starts over.
 */
const OPTIONS = [
  '--skip-networking',
  '--read-only=OFF',
  '--super-read-only=OFF',
  '--disable-log-bin',
  '--skip-log-replica-updates',
  '--innodb-flush-log-at-trx-commit=0',
  '--replica-parallel-workers=8',
  '--innodb-doublewrite=OFF',
  '--innodb-redo-log-capacity=512M',
  // Allow all storage engines, because binlogs of earlier holdfast releases may create non-InnoDB
  // tables.
  '--disabled-storage-engines=',
  // Turn off strict mode, so that all DDL in the binary logs can be replayed. The members may have
  // accepted some DDL only because of the user's `mysql.config`, which this server does not load.
  '--innodb-strict-mode=OFF',
  // Needed to clone from a member that uses TLS.
  '--tls-version=TLSv1.2,TLSv1.3',
];

/** Placeholder values for my.cnf. The server runs with --skip-networking and opens no port. */
const PLACEHOLDERS = { host: 'localhost', port: 3306, adminPort: 3307, serverId: 4001, members: 3 };
const POLL_MS = 50;

/** The files that the temporary mysqld creates next to the data directory. */
export const PRIVATE_FILES = [
  'private-mysqld.log',
  'private-mysqld.pid',
  'private-mysqld.sql',
  'private-mysqld.tmp',
] as const;
const [LOG, PID, STATEMENTS, TMP] = PRIVATE_FILES;

/**
 * Starts a mysqld on a data directory that is not in use, and waits until it accepts queries.
 * @throws Problem if mysqld exits first, or the signal's reason if it is aborted
 */
export async function startPrivateMysqld(options: PrivateMysqldOptions): Promise<PrivateMysqld> {
  let current = options.settings;
  let server = await launch(options);
  return {
    query: (sql, values) => server.query(sql, values),
    // SET GLOBAL would not suffice: the token sizes are read-only, and open tables keep the values
    // with which their expressions were parsed.
    configure: async (settings) => {
      if (isDeepStrictEqual(settings, current)) return;
      await server.stop();
      server = await launch({ ...options, settings });
      current = settings;
    },
    stop: () => server.stop(),
    kill: () => server.kill(),
  };
}

async function launch({
  mysqld,
  directory,
  settings,
  bufferPoolMiB = SMALL_POOL_MIB,
  signal,
}: PrivateMysqldOptions): Promise<Omit<PrivateMysqld, 'configure'>> {
  const password = newSecret();
  const log = join(directory.root, LOG);
  const [program = '', ...args] = argvOf(mysqld, [
    ...prepare(directory, password),
    ...argumentsOf(settings),
    `--innodb-buffer-pool-size=${bufferPoolMiB}M`,
  ]);
  const output = openSync(log, 'w', 0o600);
  const env = { ...process.env, ...mysqld.env };
  const child = spawn(program, args, {
    stdio: ['ignore', output, output],
    env,
    signal,
    killSignal: 'SIGKILL',
  });
  closeSync(output);
  writeFileSync(pidFile(directory), String(child.pid ?? ''));
  child.on('error', () => undefined);
  const ended = once(child, 'exit').catch(() => undefined);
  const pool = createPool({
    socketPath: directory.socket,
    user: 'root',
    password,
    connectionLimit: 2,
    multipleStatements: true,
    supportBigNumbers: true,
  });
  const hasEnded = (): boolean => child.exitCode !== null || child.signalCode !== null;
  const isThere = await responds(pool, hasEnded);
  signal.throwIfAborted();
  if (!isThere) throw ending(log, directory);
  const end = async (): Promise<void> => {
    await ended;
    await pool.end().catch(() => undefined);
  };
  return {
    query: async (sql, values = []) => {
      const [rows] = await pool.query<RowDataPacket[]>(sql, [...values]);
      return Array.isArray(rows) ? rows : [];
    },
    stop: () => pool.query('SHUTDOWN').then(end),
    kill: () => {
      child.kill('SIGKILL');
      return end();
    },
  };
}

const pidFile = ({ root }: MemberDirectory): string => join(root, PID);

/** Kills a mysqld from {@link startPrivateMysqld} that was orphaned when its parent was killed. */
export function endLeftMysqld(directory: MemberDirectory): void {
  const file = pidFile(directory);
  const pid = existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0;
  // Check the command line before killing, because another process may have reused the PID.
  if (pid > 1 && commandLine(pid).includes(directory.settings)) signalProcess(pid, 'SIGKILL');
}

/** Statements for `init_file` that set up root. A new data directory has no root account yet. */
const rootWith = (password: string): string => `CREATE USER IF NOT EXISTS 'root'@'localhost';
ALTER USER 'root'@'localhost' IDENTIFIED BY '${password}';
GRANT ALL ON *.* TO 'root'@'localhost' WITH GRANT OPTION;
`;

/** Writes the server's configuration files and returns its command-line arguments. */
function prepare(directory: MemberDirectory, password: string): readonly string[] {
  const statements = join(directory.root, STATEMENTS);
  const settings = renderSettings(PLACEHOLDERS, process.getuid?.());
  writeFileSync(directory.settings, settings, { mode: 0o600 });
  const sql = `${rootWith(password)}${INSTALL_CLASSIC_HASHING}\n${LOAD_FOREIGN_KEYS}\n`;
  writeFileSync(statements, sql, { mode: 0o600 });
  for (const left of [directory.socket, `${directory.socket}.lock`]) rmSync(left, { force: true });
  const files = [`--defaults-file=${directory.settings}`, `--datadir=${directory.data}`];
  // Put tmpdir on the data disk: replayed index builds write sort files there, and a pod's /tmp is
  // small.
  const tmp = join(directory.root, TMP);
  mkdirSync(tmp, { recursive: true, mode: 0o700 });
  const names = hasLowerCaseNames(directory.data) ? [LOWER_CASE_ARGUMENT] : [];
  return [...files, ...names, `--tmpdir=${tmp}`, `--init-file=${statements}`, ...OPTIONS];
}

/** Waits until the server accepts queries. Returns false if it exits first. */
async function responds(pool: Pool, hasEnded: () => boolean): Promise<boolean> {
  while (!hasEnded()) {
    const isThere = await pool.query('DO 0').then(
      () => true,
      () => false,
    );
    if (isThere) return true;
    await sleep(POLL_MS);
  }
  await pool.end().catch(() => undefined);
  return false;
}

export const diskFull = ({ root }: MemberDirectory): Problem =>
  new Problem(
    `Cannot start a temporary MySQL server: the disk of ${root} is full. Free disk space ` +
      'and retry.',
    { code: 'DISK_FULL' },
  );

function ending(log: string, directory: MemberDirectory): Problem {
  const logText = readFileSync(log, 'utf8');
  if (saysDiskFull(logText)) return diskFull(directory);
  const lines = logText.trim().split('\n');
  const reason = lines.findLast((line) => line.includes('[ERROR]')) ?? lines.at(-1) ?? '';
  return new Problem(
    `The temporary MySQL server in ${directory.root} failed to start: ${reason.slice(0, 300)}`,
    { code: 'START_FAILED' },
  );
}
