import assert from 'node:assert/strict';
import { existsSync, readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pino } from 'pino';
import type { Passwords } from '../../common/servers/mysql/accounts.ts';
import type { MemberSettings } from '../../common/servers/mysql/settings.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { decide } from '../../operator/decide/decide.ts';
import { highestRow } from '../../operator/decide/epoch.ts';
import { lastPrimary, servingPrimary } from '../../operator/decide/roles.ts';
import { localHost } from '../../operator/local/platform.ts';
import { startOperator, type Operator } from '../../operator/operator.ts';
import type { Platform } from '../../operator/ports.ts';
import { NO_NOTICE, type MemberNotice } from '../../operator/ports.ts';
import { switchover } from '../../operator/switchover.ts';
import { temporaryDirectory } from './directory.ts';
import { startGuardian } from './process.ts';
import { startMembers, testPrograms, type TestMember } from './servers.ts';
import { startProxy, type TestProxy } from './sync-proxy.ts';

/**
 * MySQL members that restart automatically when they exit, as under the supervisor. Tests start
 * operators as needed.
 */
export interface TestCluster {
  readonly members: readonly TestMember[];
  /** The sync proxy of each member, in the same order. */
  readonly proxies: readonly TestProxy[];
  readonly passwords: Passwords;
  readonly mark: string;
  /** Starts an operator in this process. */
  readonly operate: (name?: string, platform?: Partial<Platform>) => Operator;
  /**
   * What the test platform tells operators about each member, by name: whether the member is about
   * to stop, or awaits a rollout. Default: neither.
   */
  readonly notices: Map<string, MemberNotice>;
  readonly member: (name: string) => TestMember;
  /** Aborted when the cluster is stopped. */
  readonly over: AbortSignal;
  /** Members in this set are not restarted when they exit. */
  readonly down: Set<string>;
  /** Stops all operators and members. Safe to call more than once. */
  readonly stop: () => Promise<void>;
}

/** Starts empty members that do not accept clients yet, and restarts them whenever they exit. */
export async function startCluster(
  count = 3,
  settings: Partial<MemberSettings> = {},
): Promise<TestCluster> {
  const directory = temporaryDirectory('operator-test-');
  const servers = await startMembers({ count, settings });
  const mark = join(directory, 'initialised');
  const operators: Operator[] = [];
  const down = new Set<string>();
  const over = new AbortController();
  const { mysql } = await testPrograms();
  for (const member of servers.members) {
    const adminPorts = servers.members.filter((one) => one !== member).map((one) => one.adminPort);
    member.peers = { mysql, adminPorts, password: servers.passwords.supervisor };
    void keepUp(member, down, over.signal);
  }
  const member = (name: string): TestMember =>
    servers.members.find((one) => one.name === name) ?? assert.fail(`There is no member ${name}`);
  const notices = new Map<string, MemberNotice>();
  const { members, passwords } = servers;
  const guardian = startGuardian('sync-proxy');
  const proxies = await Promise.all(members.map((one) => startProxy(guardian, one, members)));
  const local = localHost({
    members,
    syncProxies: proxies,
    initializedMark: mark,
    operatorPassword: passwords.operator,
    replicationPassword: passwords.replication,
  });
  const notice = (name: string): MemberNotice => notices.get(name) ?? NO_NOTICE;
  const host = { ...local, platform: { ...local.platform, notice } };
  const log = pino({ level: process.env['OPERATOR_TEST_LOG'] ?? 'silent' });
  const operate = (name = 'operator', overrides: Partial<Platform> = {}): Operator => {
    const platform = { ...host.platform, ...overrides };
    const started = startOperator({ name, host: { ...host, platform }, log });
    operators.push(started);
    return started;
  };
  const stop = async (): Promise<void> => {
    over.abort();
    await Promise.all(operators.map((one) => one.stop()));
    await Promise.all([guardian.end(), servers.stop()]);
  };
  return {
    members,
    proxies,
    passwords,
    mark,
    operate,
    notices,
    member,
    over: over.signal,
    down,
    stop,
  };
}

async function keepUp(member: TestMember, down: Set<string>, over: AbortSignal): Promise<void> {
  while (!over.aborted) {
    await member.ended;
    while (down.has(member.name) && !over.aborted) await sleep(20);
    if (over.aborted) return;
    await member.start().catch(() => undefined);
  }
}

/**
 * Returns the name of the serving primary as the operator sees it, or undefined if there is none.
 */
export const primaryOf = ({ loop }: Operator): string | undefined =>
  servingPrimary(loop.observe().members)?.name;

/** The last promoted member. It need not respond: after a stall of this process, none briefly does. */
export const lastPrimaryOf = ({ loop }: Operator): string | undefined =>
  lastPrimary(loop.observe().members)?.name;

/**
 * Returns the highest epoch (a counter that each promotion increments) on any member. A lagging
 * replica can still show an older epoch.
 */
export const epochOf = ({ loop }: Operator): number | undefined =>
  highestRow(loop.observe().members)?.epoch;

/** Returns the operator's event log, one event per line. */
export const textsOf = ({ context }: Operator): string =>
  context.journal.events.map(({ text }) => text).join('\n');

/** Formats the operator's last decision and recent events for a test's failure message. */
export function stateOf({ loop, context }: Operator): string {
  const events = context.journal.events.slice(-25).map(({ at, text }) => `${at} ${text}`);
  return [JSON.stringify(loop.decided), ...events].join('\n');
}

/** Waits until a member other than `old` is the primary. @returns its name */
export async function anotherPrimary(operator: Operator, old: string): Promise<string> {
  const why = (): string => stateOf(operator);
  const isThere = (): boolean => ![undefined, old].includes(primaryOf(operator));
  await waitFor('another primary', isThere, { ...STRICT, timeoutMs: 40_000, why });
  return primaryOf(operator) ?? '';
}

/** Kills a member, and keeps it down until it is removed from {@link TestCluster.down}. */
export async function takeDown({ down }: TestCluster, member: TestMember): Promise<void> {
  down.add(member.name);
  await member.kill('SIGKILL');
}

/** Waits until the operator sees a healthy cluster: one primary, with all others replicating. */
export async function waitUntilHealthy(operator: Operator, timeoutMs = 40_000): Promise<string> {
  await operator.context.watch.refresh();
  await waitFor(
    'all to be well',
    () =>
      operator.loop
        .observe()
        .members.every(({ contact, work }) => contact.kind === 'answers' && work === undefined) &&
      decide(operator.loop.observe()).situation === 'healthy',
    { ...STRICT, timeoutMs, why: () => stateOf(operator) },
  );
  return lastPrimaryOf(operator) ?? '';
}

/**
 * Makes a member the primary as `holdfast switchover` does, and waits until the cluster is healthy.
 * `loop.requestSwitchover` alone promotes another member if this one responds late.
 */
export async function switchTo(operator: Operator, name: string): Promise<void> {
  if ((await waitUntilHealthy(operator)) === name) return;
  await waitFor('the operator to be active', () => operator.context.locks.leads, STRICT);
  await switchover(operator.context, operator.loop, name);
  await waitUntilHealthy(operator);
}

/** Purges all but a member's newest binary logs, as if their retention period had passed. */
export async function purgeBinlogs(member: TestMember): Promise<void> {
  await member.run('FLUSH BINARY LOGS');
  const binlogs = readdirSync(member.dataDir)
    .filter((name) => /^binlog\.\d+$/.test(name))
    .sort();
  // Backdate the files: mysqld expires logs by modification time, whenever it rotates the log.
  const expired = binlogs.slice(0, -1).map((name) => join(member.dataDir, name));
  for (const path of expired) utimesSync(path, 0, 0);
  // Retry, because mysqld does not purge a file that a dump thread is still reading.
  await waitFor(
    `${member.name} to purge its binary logs`,
    async () => {
      await member.run('FLUSH BINARY LOGS');
      return !expired.some((path) => existsSync(path));
    },
    STRICT,
  );
}

/** Runs statements on a replica in spite of `super_read_only`. */
export const writeInto = (member: TestMember, ...statements: readonly string[]): Promise<void> =>
  member.run('SET GLOBAL super_read_only = OFF', ...statements, 'SET GLOBAL super_read_only = ON');
