import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, ConnectionOptions } from 'mysql2/promise';
import {
  SETTINGS_VARIABLE,
  type GatewayVariables,
} from '../../common/deployment/gateway-settings.ts';
import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import { membersText } from '../../common/mysql/members.ts';
import { programPath } from '../../common/paths.ts';
import type { MemberSettings } from '../../common/servers/mysql/settings.ts';
import { freePorts } from '../../drills/harness/ports.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { gatewayOf as indexOf } from '../../gateway/listener/connection-id.ts';
import { commandsOf } from '../../operator/commands.ts';
import type { Operator } from '../../operator/operator.ts';
import { configureGateway } from '../../platform/local/gateway/settings.ts';
import { anotherPrimary, startCluster, waitUntilHealthy, type TestCluster } from './cluster.ts';
import { temporaryDirectory } from './directory.ts';
import { untilCommitHangs } from './replication.ts';
import { TEST_PASSWORDS, type TestMember } from './servers.ts';

export const SHOP = {
  host: '127.0.0.1',
  user: 'shop',
  password: 'shop-password',
  database: 'shop',
};

export const gatewayOf = ({ threadId }: Connection): number => indexOf(threadId);

/**
 * Reconnects until a connection reaches gateway `index`. The gateways share a port, so the kernel
 * decides which gateway accepts each connection.
 */
export async function connectThrough(index: number, connect: () => Promise<Connection>) {
  for (;;) {
    const connection = await connect();
    if (gatewayOf(connection) === index) return connection;
    connection.destroy();
  }
}

/**
 * A test cluster of three members and an operator, with gateway processes that share one read-write
 * port and one read port.
 */
export class GatewayBed {
  readonly cluster: TestCluster;
  readonly operator: Operator;
  readonly port: number;
  readonly readPort: number;
  readonly gateways: ChildProcess[] = [];
  readonly #metricsPorts: number[];
  readonly #connections: Connection[] = [];
  readonly #settings = temporaryDirectory('holdfast-gateway-');

  private constructor(
    cluster: TestCluster,
    [port = 0, readPort = 0, ...others]: readonly number[],
  ) {
    this.cluster = cluster;
    this.operator = cluster.operate();
    this.port = port;
    this.readPort = readPort;
    this.#metricsPorts = others;
  }

  /** Starts the cluster and creates the {@link SHOP} database and account. Starts no gateway. */
  static async start(settings: Partial<MemberSettings> = {}): Promise<GatewayBed> {
    const bed = new GatewayBed(await startCluster(3, settings), await freePorts(4));
    await bed.asRoot(`CREATE DATABASE shop; CREATE USER shop IDENTIFIED BY '${SHOP.password}';
      GRANT ALL ON shop.* TO shop`);
    const env = { MYSQL_OPERATOR_PASSWORD: TEST_PASSWORDS.operator };
    const [code] = await once(
      bed.#spawn(programPath('gateway/procedures/install-process.ts'), env),
      'exit',
    );
    if (code !== 0) throw new Error('Installing the procedures failed');
    return bed;
  }

  async startGateway(
    index: number,
    env: Readonly<Record<string, string>> = {},
    program = programPath('gateway/main.ts'),
  ): Promise<void> {
    this.#metricsPorts[index] = Number(env['METRICS_PORT'] ?? this.#metricsPorts[index]);
    this.gateways[index] = this.#spawn(program, {
      [SETTINGS_VARIABLE]: this.#settings,
      GATEWAY_INDEX: String(index),
      GATEWAY_PORT: String(this.port),
      GATEWAY_READ_PORT: String(this.readPort),
      METRICS_PORT: String(this.#metricsPorts[index]),
      MYSQL_SERVICE_PASSWORD: TEST_PASSWORDS.service,
      LOG_LEVEL: process.env['GATEWAY_TEST_LOG'] ?? 'error',
      ...env,
    });
    await waitFor('the gateway to listen', async () => (await this.metrics(index)) !== '');
  }

  /** Overrides variables of `gateway/config.ts`, in the running gateways and in later ones. */
  async configure(variables: GatewayVariables): Promise<void> {
    for (const [index, port] of this.#metricsPorts.entries()) {
      const { exitCode, signalCode } = this.gateways[index] ?? {};
      const gateway = { name: `gateway-${index}`, port, directory: this.#settings };
      if (exitCode === null && signalCode === null)
        await configureGateway(gateway, () => variables);
    }
  }

  async metrics(index: number): Promise<string> {
    return (await fetch(`http://127.0.0.1:${this.#metricsPorts[index]}/metrics`)).text();
  }

  /** Counts session recoveries by outcome, summed over all gateways. */
  async recoveries(): Promise<Readonly<Record<string, number>>> {
    const counts: Record<string, number> = {};
    for (const index of this.gateways.keys()) {
      const lines = (await this.metrics(index)).matchAll(/recoveries\w*\{outcome="(\w+)"\} (\d+)/g);
      for (const [, outcome = '', count] of lines)
        counts[outcome] = (counts[outcome] ?? 0) + Number(count);
    }
    return counts;
  }

  /** Connects through a gateway, unless `options` specifies another port. */
  async connect(options: ConnectionOptions = {}): Promise<Connection> {
    const connection = await connectSql({
      ...SHOP,
      port: this.port,
      allowPublicKeyRetrieval: true,
      connectTimeout: 60_000,
      ...options,
    });
    this.#connections.push(connection);
    return connection;
  }

  connectTo(index: number): Promise<Connection> {
    return connectThrough(index, () => this.connect());
  }

  /** Waits until the cluster is healthy, and returns its primary. */
  async primary(): Promise<TestMember> {
    return this.cluster.member(await waitUntilHealthy(this.operator, 90_000));
  }

  async asRoot(sql: string): Promise<unknown> {
    using root = await (await this.primary()).connectAsRoot();
    return (await root.query(sql))[0];
  }

  /** Sends a signal to the primary, and waits until another member has replaced it. */
  async fail(signal: 'SIGKILL' | 'SIGTERM' | 'SIGSTOP', justBefore?: () => unknown): Promise<void> {
    const primary = await this.primary();
    await justBefore?.();
    void primary.kill(signal);
    await anotherPrimary(this.operator, primary.name);
    if (signal === 'SIGSTOP') await primary.thaw();
  }

  /**
   * Kills the primary after it has sent a commit to a replica, but before the client gets its OK.
   */
  async killDuringCommit(send: () => void): Promise<void> {
    const primary = await this.primary();
    const replicas = this.cluster.members.filter((one) => one !== primary);
    const admin = await primary.connect('operator');
    await Promise.all(replicas.map((one) => one.freeze()));
    send();
    await untilCommitHangs(admin);
    await sleep(100);
    await primary.kill('SIGKILL');
    await Promise.all(replicas.map((one) => one.thaw()));
    await anotherPrimary(this.operator, primary.name);
  }

  async switchover(justBefore?: () => void): Promise<void> {
    await this.primary();
    justBefore?.();
    await commandsOf(this.operator.context, this.operator.loop)[OPERATOR_API.switchover]?.({});
  }

  /** A switchover that interrupts long writers. */
  async forceSwitchover(): Promise<void> {
    await this.primary();
    const commands = commandsOf(this.operator.context, this.operator.loop);
    await commands[OPERATOR_API.switchover]?.({ force: 'yes' });
  }

  async stop(): Promise<void> {
    for (const connection of this.#connections) connection.destroy();
    for (const gateway of this.gateways) gateway.kill('SIGKILL');
    await this.cluster.stop();
  }

  #spawn(program: string, env: Readonly<Record<string, string>>): ChildProcess {
    const child = spawn(process.execPath, [program], {
      env: { ...process.env, MYSQL_MEMBERS: membersText(this.cluster.members), ...env },
      stdio: ['ignore', 2, 2],
    });
    const kill = (): void => void child.kill('SIGKILL');
    process.once('exit', kill);
    child.once('exit', () => process.off('exit', kill));
    return child;
  }
}
