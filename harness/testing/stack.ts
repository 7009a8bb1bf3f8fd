import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { ConnectionOptions } from 'mysql2/promise';
import { until } from '../../common/async/wait.ts';
import { requireRunning, requireStatus } from '../../platform/local/commands/running.ts';
import { shardDirectory } from '../../platform/local/shards/paths.ts';
import type { LocalConfig } from '../../platform/local/stack/config.ts';
import { readSecrets } from '../../platform/local/stack/data-directory.ts';
import { pathsIn, portsFrom } from '../../platform/local/stack/layout.ts';
import type { ProcessView } from '../../platform/status/process.ts';
import type { StackStatus } from '../../platform/status/view.ts';
import { untilPrinted, asEnvironment, freeConfig, type RunningCli, startCli } from '../cli.ts';
import { temporaryDirectory } from '../directory.ts';
import { connectSql, type SqlSession } from '../sql.ts';
import { CliStack, connectAsRoot } from '../stack.ts';
import { SLOW } from '../wait.ts';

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
  await untilPrinted(cli, ready);
  return cli;
}

interface StackOptions {
  /** Default: a temporary directory. */
  readonly dataDir?: string;
  /** The number of shards to reserve ports for. Default: 1. */
  readonly maxShards?: number;
  readonly env?: Readonly<Record<string, string>>;
}

/**
 * A local holdfast installation on free ports, controlled through the CLI. Call `discard` in an
 * `after` hook.
 */
export class TestStack extends CliStack {
  readonly config: LocalConfig;
  readonly url: string;
  readonly dashboardUrl: string;
  readonly #clients: SqlSession[] = [];

  private constructor(dataDir: string, config: LocalConfig, env: StackOptions['env'] = {}) {
    super(dataDir, { ...asEnvironment(config), ...env });
    this.config = config;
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
    await untilPrinted(this.launch(options), /^Dashboard/m);
    return this;
  }

  /** The dashboard's URL with the key, as `start` has printed it. */
  get dashboardLink(): string {
    return /^Dashboard: (\S+)/m.exec(this.supervisor.output())?.[1] ?? assert.fail('No link');
  }

  /** Returns a handle for the members of an additional shard. */
  shard(
    shard: number,
  ): Pick<TestStack, 'status' | 'primary' | 'signal' | 'query' | 'assertEverywhere'> {
    return new TestStack(shardDirectory(this.dataDir, shard), this.config);
  }

  readonly stop = async (): Promise<void> => {
    this.disconnect();
    await this.terminate();
  };

  /** Closes the connections, kills the stack and deletes its data. */
  readonly discard = async (): Promise<void> => {
    this.disconnect();
    await this.kill();
    await rm(this.dataDir, { recursive: true, force: true, maxRetries: 5 });
  };

  get passwords() {
    return readSecrets(pathsIn(this.dataDir).secrets).mysql;
  }

  readonly status = (): Promise<StackStatus> => requireStatus(this.dataDir);

  /**
   * Polls the stack's status.
   * @returns the first status that meets the condition
   */
  until(what: string, isMet: (status: StackStatus) => boolean): Promise<StackStatus> {
    return until({ ...SLOW, what: `Waiting for ${what}` }, async () => {
      const status = await this.status();
      return isMet(status) ? status : null;
    });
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
    // Keep only rows, because the result of a CALL ends with a status object.
    const all: readonly unknown[] = Array.isArray(rows) ? rows : [];
    return all.filter(Array.isArray).map((row) => row.join(' '));
  }

  /**
   * Asserts the result of a query on every member, after waiting for that member to apply all of
   * the primary's transactions.
   */
  async assertEverywhere(sql: string, expected: readonly string[]): Promise<void> {
    const [executed] = await this.query('SELECT @@global.gtid_executed');
    for (const member of ['mysql-0', 'mysql-1', 'mysql-2']) {
      await this.query(
        `DO WAIT_FOR_EXECUTED_GTID_SET('${executed}', ${SLOW.timeoutMs / 1000})`,
        member,
      );
      assert.deepEqual(await this.query(sql, member), expected, `${member}: ${sql}`);
    }
  }
}

const isHealthy = ({ operator, processes }: StackStatus): boolean =>
  operator?.situation === 'healthy' &&
  operator.members.every(({ role, counts }) => counts && ['primary', 'replica'].includes(role)) &&
  processes.every(({ state, problem }) => state === 'running' && !problem);
