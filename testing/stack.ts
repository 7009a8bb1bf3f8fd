import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { ConnectionOptions } from 'mysql2/promise';
import { isAlive, signalGroup } from '../common/system/processes.ts';
import { requireRunning, requireStatus } from '../platform/local/commands/running.ts';
import { shardDirectory } from '../platform/local/shards/paths.ts';
import type { LocalConfig } from '../platform/local/stack/config.ts';
import { readSecrets } from '../platform/local/stack/data-directory.ts';
import { pathsIn, portsFrom } from '../platform/local/stack/layout.ts';
import { readRecord, runningRecord } from '../platform/local/supervisor/record.ts';
import type { ProcessView } from '../platform/status/process.ts';
import type { StackStatus } from '../platform/status/view.ts';
import {
  asEnvironment,
  type Ended,
  freeConfig,
  type RunningCli,
  startCli,
  stdoutOf,
} from '../proof/harness/cli.ts';
import { temporaryDirectory } from '../proof/harness/directory.ts';
import { connectSql, type SqlSession } from '../proof/harness/sql.ts';
import { waitFor } from '../proof/harness/wait.ts';
import { memberDirectory } from '../servers/mysql/files.ts';

const WAIT_MS = 180_000;
const POLL_MS = 200;

/** The options that apply settings such as `mysql.shards=2`. */
export const set = (...settings: readonly string[]): string[] =>
  settings.flatMap((one) => ['--set', one]);

/**
 * Runs `holdfast start`, and waits until it has printed `ready`.
 * @throws Error with the output of a start that fails
 */
export async function startUntilReady(
  args: readonly string[],
  env: Readonly<Record<string, string>>,
  ready = /^ready in /m,
): Promise<RunningCli> {
  const cli = startCli(['start', ...args], env);
  const isSettled = (): boolean => ready.test(cli.output()) || cli.child.exitCode !== null;
  await waitFor('the stack', isSettled, WAIT_MS).catch(() => undefined);
  if (ready.test(cli.output())) return cli;
  cli.child.kill('SIGTERM');
  const { stdout, stderr } = await cli.ended;
  return assert.fail(`The stack did not start:\n${stdout}${stderr}`);
}

/**
 * Kills every process of an unsharded stack. In a teardown, this saves the seconds that a graceful
 * stop spends draining connections.
 */
export async function killStack(dataDir: string): Promise<void> {
  const { record } = pathsIn(dataDir);
  const { supervisor } = runningRecord(record) ?? {};
  if (supervisor === undefined) return;
  process.kill(supervisor.pid, 'SIGKILL');
  await waitFor('the supervisor to exit', () => !isAlive(supervisor));
  const processes = readRecord(record)?.processes ?? [];
  for (const { pid } of processes.filter(isAlive)) signalGroup(pid, 'SIGKILL');
  await waitFor('its processes to exit', () => !processes.some(isAlive));
}

/** Opens a root session, with all roles active, on a member of a stack. */
export async function connectAsRoot(
  dataDir: string,
  member: string,
  options: ConnectionOptions = {},
): Promise<SqlSession> {
  const paths = pathsIn(dataDir);
  const root = await connectSql({
    socketPath: memberDirectory(paths.process(member)).socket,
    user: 'root',
    password: readSecrets(paths.secrets).mysql.root,
    ...options,
  });
  await root.query('SET ROLE ALL');
  return root;
}

interface StackOptions {
  /** Default: a temporary directory. */
  readonly dataDir?: string;
  /** The number of shards to reserve ports for. Default: 1. */
  readonly maxShards?: number;
  readonly env?: Readonly<Record<string, string>>;
}

/** A stack on free ports, operated as a user operates it. Stop or kill it in an `after` hook. */
export class TestStack {
  readonly dataDir: string;
  readonly config: LocalConfig;
  /** The environment for `holdfast start`. Other commands get only the data directory. */
  readonly env: Record<string, string>;
  readonly url: string;
  readonly dashboardUrl: string;
  readonly #clients: SqlSession[] = [];
  #cli: RunningCli | undefined;

  private constructor(dataDir: string, config: LocalConfig, env: StackOptions['env'] = {}) {
    this.dataDir = dataDir;
    this.config = config;
    this.env = { ...asEnvironment(config), ...env };
    this.url = `http://127.0.0.1:${config.httpPort}`;
    this.dashboardUrl = `http://127.0.0.1:${portsFrom(config.basePort).page}/`;
  }

  /** Picks the ports and the data directory, without starting the stack. */
  static async create({ dataDir, maxShards, env }: StackOptions = {}): Promise<TestStack> {
    const directory = dataDir ?? join(temporaryDirectory('holdfast-'), 'data');
    return new TestStack(directory, await freeConfig(maxShards), env);
  }

  static async start(...options: readonly string[]): Promise<TestStack> {
    return (await TestStack.create()).start(...options);
  }

  /**
   * Starts or restarts the stack. Resolves when it has accepted a write and serves the dashboard.
   */
  async start(...options: readonly string[]): Promise<this> {
    this.#cli = await startUntilReady(
      ['--data', this.dataDir, ...options],
      this.env,
      /^Dashboard/m,
    );
    return this;
  }

  /** The most recent `holdfast start` process. */
  get supervisor(): RunningCli {
    return this.#cli ?? assert.fail('The stack has not been started');
  }

  /** Returns a handle for the members of an additional shard. */
  shard(
    shard: number,
  ): Pick<TestStack, 'status' | 'primary' | 'signal' | 'query' | 'assertEverywhere'> {
    return new TestStack(shardDirectory(this.dataDir, shard), this.config);
  }

  readonly stop = async (): Promise<void> => {
    this.disconnect();
    this.#cli?.child.kill('SIGTERM');
    await this.#cli?.ended;
  };

  /** See {@link killStack}. */
  readonly kill = (): Promise<void> => killStack(this.dataDir);

  get passwords() {
    return readSecrets(pathsIn(this.dataDir).secrets).mysql;
  }

  holdfast(...args: readonly string[]): RunningCli {
    return startCli(['--data', this.dataDir, ...args], args[0] === 'start' ? this.env : {});
  }

  readonly run = (...args: readonly string[]): Promise<Ended> => this.holdfast(...args).ended;

  /** Runs a command that must succeed. @returns its output, without the last newline */
  readonly output = async (...args: readonly string[]): Promise<string> =>
    (await stdoutOf(this.holdfast(...args))).trimEnd();

  readonly status = (): Promise<StackStatus> => requireStatus(this.dataDir);

  /** @returns the first status that meets the condition */
  async until(what: string, isMet: (status: StackStatus) => boolean): Promise<StackStatus> {
    let last: StackStatus | undefined;
    await waitFor(what, async () => isMet((last = await this.status())), WAIT_MS, POLL_MS);
    return last ?? assert.fail();
  }

  /** Waits until every process runs, and every member serves and counts toward the quorum. */
  readonly healthy = (): Promise<StackStatus> => this.until('a healthy stack', isHealthy);

  /** Waits until the cluster is healthy. @returns the name of its primary */
  async primary(): Promise<string> {
    const status = await this.until('a primary', (now) => now.operator?.situation === 'healthy');
    return status.operator?.primary ?? '';
  }

  readonly processNamed = async (name: string): Promise<ProcessView> =>
    (await this.status()).processes.find((one) => one.name === name) ?? assert.fail(`No ${name}`);

  /** An application's connection. It stays open until {@link disconnect} or {@link stop}. */
  readonly logIn = async (login: ConnectionOptions): Promise<SqlSession> => {
    const defaults = { allowPublicKeyRetrieval: true, connectTimeout: 120_000 };
    const client = await connectSql({ ...defaults, ...login });
    this.#clients.push(client);
    return client;
  };

  disconnect(): void {
    for (const client of this.#clients.splice(0)) client.destroy();
  }

  async loginOf(name: string): Promise<ConnectionOptions> {
    const json = await this.output('database', 'url', name, '--json');
    const { host, port, user, password, database } = JSON.parse(json) as ConnectionOptions;
    return { host, port, user, password, database } as ConnectionOptions;
  }

  signal(member: string, signal: NodeJS.Signals): void {
    const found = requireRunning(this.dataDir).processes.find(({ name }) => name === member);
    process.kill(found?.pid ?? assert.fail(`${member} does not run`), signal);
  }

  socketOf(member: string): string {
    return join(this.dataDir, member, 'mysqld.sock');
  }

  /** A root session; default: on the primary. */
  async connect(member?: string): Promise<SqlSession> {
    const options = { rowsAsArray: true, dateStrings: true };
    return connectAsRoot(this.dataDir, member ?? (await this.primary()), options);
  }

  /** Runs one statement as root. @returns its rows, with the values separated by spaces */
  async query(sql: string, member?: string): Promise<readonly string[]> {
    using connection = await this.connect(member);
    const [rows] = await connection.query(sql);
    // The result of CALL ends with a status that is not a row.
    const all: readonly unknown[] = Array.isArray(rows) ? rows : [];
    return all.filter(Array.isArray).map((row) => row.join(' '));
  }

  /** Asserts the result of a query on every member, once it has applied everything. */
  async assertEverywhere(sql: string, expected: readonly string[]): Promise<void> {
    const [executed] = await this.query('SELECT @@global.gtid_executed');
    for (const member of ['mysql-0', 'mysql-1', 'mysql-2']) {
      await this.query(`DO WAIT_FOR_EXECUTED_GTID_SET('${executed}', ${WAIT_MS / 1000})`, member);
      assert.deepEqual(await this.query(sql, member), expected, `${member}: ${sql}`);
    }
  }
}

const isHealthy = ({ operator, processes }: StackStatus): boolean =>
  operator?.situation === 'healthy' &&
  operator.members.every(({ role, counts }) => counts && ['primary', 'replica'].includes(role)) &&
  processes.every(({ state, problem }) => state === 'running' && !problem);
