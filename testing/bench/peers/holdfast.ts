import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { until } from '../../../common/async/wait.ts';
import { Problem } from '../../../common/errors/problem.ts';
import type { Durability } from '../../../common/mysql/durability.ts';
import { programPath } from '../../../common/paths.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { run } from '../../../common/system/run.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import type { ComparisonView } from '../../../operator/compare/view.ts';
import { portsFrom, syncProxyName } from '../../../platform/local/stack/layout.ts';
import { createApplication } from '../servers/application.ts';
import { startStack } from '../servers/stack.ts';
import type { TestBed } from '../servers/test-bed.ts';
import type { Cluster, PeerMember, Topology } from './cluster.ts';
import { Suspension } from './suspension.ts';

const HEALTHY_MS = 120_000;

export interface Holdfast extends Cluster {
  /** The path of a member's my.cnf. */
  readonly optionFile: string;
  /** Runs a command of the CLI. */
  readonly cli: (...args: readonly string[]) => Promise<unknown>;
  readonly comparison: () => Promise<ComparisonView>;
  readonly switchover: () => Promise<unknown>;
  /** Changes a setting, given as `path=value`. */
  readonly reload: (setting: string) => Promise<unknown>;
}

/** Starts an installation without the web tier, and otherwise with default settings. */
export const holdfast = (testBed: TestBed, durability: Durability = 'synced'): Promise<Holdfast> =>
  testBed.part(`${durability} cluster`, async () => {
    testBed.say(`starting holdfast, durability ${durability}`);
    const { bufferPoolMiB } = testBed;
    const settings = {
      HOLDFAST_DATABASE_ONLY: 'true',
      ...(bufferPoolMiB && { HOLDFAST_MYSQL_BUFFER_POOL_MIB: String(bufferPoolMiB) }),
      HOLDFAST_MYSQL_DURABILITY: durability,
    };
    const { stack, own } = testBed.use(await startStack(testBed, { settings }));
    const suspension = testBed.use(new Suspension());
    const suspend = async (): Promise<void> => {
      if (suspension.isActive) return;
      const { pid: supervisor, processes } = await stack.status();
      const others = processes.filter(({ kind }) => kind !== 'mysql' && kind !== 'sync');
      suspension.begin([supervisor, ...others.flatMap(({ pid }) => pid ?? [])]);
    };
    const healthy = async (): Promise<Topology> => {
      await suspension.end();
      await stack.waitForHealth(HEALTHY_MS, testBed.signal);
      const topology = await topologyOf(stack);
      for (const replica of topology.replicas) await untilOnUsualRoute(replica, testBed.signal);
      return topology;
    };
    const wait = {
      what: `Applying durability ${durability}`,
      timeoutMs: HEALTHY_MS,
      signal: testBed.signal,
    };
    await until(wait, async () => {
      const modes = (await stack.operator())?.members.map((member) => member.durability);
      return modes?.every((mode) => mode === durability) === true || null;
    });
    using root = await (await healthy()).primary.root();
    const optionFile = memberDirectory(join(stack.dataDir, 'mysql-0')).settings;
    const cli = (...args: readonly string[]): Promise<unknown> =>
      run([process.execPath, programPath('cli/holdfast.cjs'), ...args, '--data', own.dataDir], {
        signal: testBed.signal,
        env: own.env,
      });
    return {
      password: await createApplication(root),
      healthy,
      suspend,
      optionFile,
      cli,
      comparison: () =>
        until(
          { ...wait, what: "Reading the operator's status" },
          async () => (await stack.operator())?.comparison ?? null,
        ),
      switchover: () => cli('switchover'),
      reload: (setting) => cli('reload', '--set', setting),
    };
  });

/** Waits until a replica is connected, and not by the slow fallback that syncs after every event. */
async function untilOnUsualRoute(
  { root, syncProxyPid }: PeerMember,
  signal: AbortSignal,
): Promise<void> {
  if (syncProxyPid === undefined) return;
  using session = await root();
  const what = 'Waiting for a replica to leave its fallback connection';
  await until({ what, timeoutMs: HEALTHY_MS, signal }, async () => {
    const [rows] = await session.query<RowDataPacket[]>(
      `SELECT 1 FROM performance_schema.replication_connection_status
      WHERE service_state = 'ON' AND @@sync_relay_log <> 1`,
    );
    return rows[0] ?? null;
  });
}

async function topologyOf(stack: Stack): Promise<Topology> {
  const { pid: supervisor, processes, operator, gateway } = await stack.status();
  if (gateway === undefined)
    throw new Problem('This case needs the gateway: set gateway.replicas.');
  const running = processes.flatMap(({ name, kind, pid }) =>
    pid === null ? [] : [{ name, kind, pid }],
  );
  const members = running
    .filter(({ kind }) => kind === 'mysql')
    .map(({ name, pid }) => ({
      name,
      pid,
      syncProxyPid: running.find((other) => other.name === syncProxyName(name))?.pid,
      port: portsFrom(stack.basePort).mysql(stack.memberNames.indexOf(name)),
      root: () => stack.root(name),
    }));
  const primary = members.find(({ name }) => name === operator?.primary);
  if (primary === undefined)
    throw new Error('The cluster failed between two runs. Retry on an idle machine.');
  const gateways = running.filter(({ kind }) => kind === 'gateway').map(({ pid }) => pid);
  return {
    primary,
    replicas: members.filter((member) => member !== primary),
    endpoint: { port: gateway.port, pids: gateways },
    pids: [supervisor, ...running.map(({ pid }) => pid)].filter((pid) => !gateways.includes(pid)),
  };
}
