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
import { type Pool, type RowDataPacket, createPool } from 'mysql2/promise';
import { Problem, saysDiskFull } from '../common/errors/problem.ts';
import { newSecret } from '../common/security/secrets.ts';
import { commandLine, signalProcess } from '../common/system/processes.ts';
import { type Program, argvOf } from '../common/system/run.ts';
import type { MemberDirectory } from '../servers/mysql/files.ts';
import { LOAD_FOREIGN_KEYS } from '../servers/mysql/foreign-keys.ts';
import { hasLowerCaseNames, LOWER_CASE_ARGUMENT } from '../servers/mysql/name-case.ts';
import { renderSettings } from '../servers/mysql/settings.ts';

/** A mysqld on a member's directory that nobody else can reach. */
export interface PrivateMysqld {
  /** Runs one or more statements, at the same time as others. */
  readonly query: (sql: string, values?: readonly unknown[]) => Promise<readonly RowDataPacket[]>;
  /** Ends it in order: all is on the disk then. */
  readonly stop: () => Promise<void>;
  /** Ends it at once: its data is of no more use. */
  readonly kill: () => Promise<void>;
}

/** What {@link startPrivateMysqld} needs. */
export interface PrivateMysqldOptions {
  readonly mysqld: Program;
  readonly directory: MemberDirectory;
  /** Kills it. */
  readonly signal: AbortSignal;
}

/** What differs from a member. It is quicker, since a power cut only means to begin again. */
const OPTIONS = [
  '--skip-networking',
  '--read-only=OFF',
  '--super-read-only=OFF',
  '--disable-log-bin',
  '--skip-log-replica-updates',
  '--innodb-flush-log-at-trx-commit=0',
  '--replica-parallel-workers=8',
  '--innodb-buffer-pool-size=256M',
  '--innodb-redo-log-capacity=512M',
  // Binlogs of earlier releases may create tables with any engine.
  '--disabled-storage-engines=',
  // It lacks `mysql.config`, with which the members may have accepted more DDL.
  '--innodb-strict-mode=OFF',
  // For a CLONE from a member with TLS.
  '--tls-version=TLSv1.2,TLSv1.3',
];

/** Nobody sees these: it has no port. */
const NOWHERE = { host: 'localhost', port: 3306, adminPort: 3307, serverId: 4001, members: 3 };
const LOOK_EVERY_MS = 50;

/** Its files in the member's directory, beside the data. */
export const PRIVATE_FILES = [
  'private-mysqld.log',
  'private-mysqld.pid',
  'private-mysqld.sql',
  'private-mysqld.tmp',
] as const;
const [LOG, PID, STATEMENTS, TMP] = PRIVATE_FILES;

/**
 * Starts a mysqld on data that no other one uses, and waits until it answers.
 * @throws Problem when it ends instead, or the signal's reason
 */
export async function startPrivateMysqld({
  mysqld,
  directory,
  signal,
}: PrivateMysqldOptions): Promise<PrivateMysqld> {
  const password = newSecret();
  const log = join(directory.root, LOG);
  const [program = '', ...args] = argvOf(mysqld, prepare(directory, password));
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

/** Ends a mysqld of {@link startPrivateMysqld} whose own process was killed. */
export function endLeftMysqld(directory: MemberDirectory): void {
  const file = pidFile(directory);
  const pid = existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0;
  // By now another program may have its number.
  if (pid > 1 && commandLine(pid).includes(directory.settings)) signalProcess(pid, 'SIGKILL');
}

/** Statements for `init_file`: new data has no root yet. */
const rootWith = (password: string): string => `CREATE USER IF NOT EXISTS 'root'@'localhost';
ALTER USER 'root'@'localhost' IDENTIFIED BY '${password}';
GRANT ALL ON *.* TO 'root'@'localhost' WITH GRANT OPTION;
`;

/** @returns its arguments */
function prepare(directory: MemberDirectory, password: string): readonly string[] {
  const statements = join(directory.root, STATEMENTS);
  const settings = renderSettings(NOWHERE, process.getuid?.());
  writeFileSync(directory.settings, settings, { mode: 0o600 });
  writeFileSync(statements, `${rootWith(password)}${LOAD_FOREIGN_KEYS}\n`, { mode: 0o600 });
  for (const left of [directory.socket, `${directory.socket}.lock`]) rmSync(left, { force: true });
  const files = [`--defaults-file=${directory.settings}`, `--datadir=${directory.data}`];
  // A replayed index build sorts there, and a pod's /tmp is small.
  const tmp = join(directory.root, TMP);
  mkdirSync(tmp, { recursive: true, mode: 0o700 });
  const names = hasLowerCaseNames(directory.data) ? [LOWER_CASE_ARGUMENT] : [];
  return [...files, ...names, `--tmpdir=${tmp}`, `--init-file=${statements}`, ...OPTIONS];
}

/** @returns false when it has ended instead */
async function responds(pool: Pool, hasEnded: () => boolean): Promise<boolean> {
  while (!hasEnded()) {
    const isThere = await pool.query('DO 0').then(
      () => true,
      () => false,
    );
    if (isThere) return true;
    await sleep(LOOK_EVERY_MS);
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
  const said = readFileSync(log, 'utf8');
  if (saysDiskFull(said)) return diskFull(directory);
  const lines = said.trim().split('\n');
  const reason = lines.findLast((line) => line.includes('[ERROR]')) ?? lines.at(-1) ?? '';
  return new Problem(
    `The temporary MySQL server in ${directory.root} failed to start: ${reason.slice(0, 300)}`,
    { code: 'START_FAILED' },
  );
}
