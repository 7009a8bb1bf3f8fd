import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Disks } from '../../drills/harness/disks.ts';
import {
  anotherPrimary,
  epochOf,
  takeDown,
  waitUntilHealthy,
} from '../../testing/harness/cluster.ts';
import { value } from '../../testing/harness/replication.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { failSyncs, NEEDS_STRACE, strace, SYNC_CALLS } from '../../testing/harness/strace.ts';
import { slowTest } from '../../testing/tiers.ts';
import { controlOf } from '../act/context.ts';
import { changeSource } from '../mysql/source.ts';
import { sameEverywhere } from './load.ts';
import { moveToOwnDisks } from './own-disks.ts';
import {
  cluster,
  insertOn,
  nothingLost,
  observed,
  operator,
  primary,
  proxyOf,
  queryUntil,
  replaceOperator,
  replicas,
  runningLoad,
  watchEvents,
  within,
} from './shared-cluster.ts';

const LIMIT = { timeout: 170_000 };
const TRACED = { ...LIMIT, skip: NEEDS_STRACE };

/** Reads from mysqld itself how a replica is connected, and its `sync_relay_log`. */
async function routeOf(replica: TestMember): Promise<string> {
  using connection = await replica.connect('operator');
  return await value<string>(
    connection,
    `SELECT CONCAT_WS(' ', SERVICE_STATE, IF(PORT IN (${cluster.members.map(({ port }) => port).join()}), 'direct', 'proxy'),
      @@sync_relay_log) FROM performance_schema.replication_connection_status
    JOIN performance_schema.replication_connection_configuration USING (CHANNEL_NAME)
    WHERE CHANNEL_NAME = ''`,
  );
}

async function untilRoute(members: readonly TestMember[], route: string): Promise<void> {
  for (const one of members)
    await queryUntil(60_000, `${one.name}: ${route}`, async () => (await routeOf(one)) === route);
}

async function breakProxy(replica: TestMember, signal: 'SIGKILL' | 'SIGSTOP'): Promise<void> {
  proxyOf(replica).staysDown = true;
  await proxyOf(replica).process.kill(signal);
}

async function restoreProxies(): Promise<void> {
  for (const proxy of cluster.proxies) {
    proxy.staysDown = false;
    await proxy.process.kill('SIGCONT');
  }
}

test(
  'mysqld writes a transaction to the relay log, without a sync, before it acknowledges it',
  TRACED,
  async () => {
    const source = cluster.member(await waitUntilHealthy(operator));
    const [replica, other] = replicas(source);
    await untilRoute([replica], 'ON proxy 0');
    await sameEverywhere(cluster.members);
    // The primary requests no acknowledgment that the other replica has already sent.
    await other.freeze();
    await using trace = await strace(replica.pid, ['-yy', `--trace=write,sendto,${SYNC_CALLS}`]);
    await insertOn(source, 'traced');
    await other.thaw();
    const { port } = proxyOf(replica);
    const wanted = new RegExp(
      `(\\w+)\\(\\d+<\\S*(?:/relay\\.\\d+|->[\\d.]+:(?:${port + 1}|${port + 2})\\])>`,
      'g',
    );
    const calls = [...(await trace.stop()).matchAll(wanted)].map(([, call]) => call);
    assert.deepEqual(calls, ['write', 'write', 'write', 'write', 'write', 'sendto']);
  },
);

for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
  for (const count of [1, 2]) {
    test(
      `after ${signal} of ${count} of 2 sync proxies, writes continue without a failover, and the replicas return to them`,
      LIMIT,
      async (t) => {
        t.after(restoreProxies);
        await waitUntilHealthy(operator);
        const epoch = epochOf(operator);
        const victims = replicas().slice(0, count);
        const load = await runningLoad();
        await Promise.all(victims.map((replica) => breakProxy(replica, signal)));
        await untilRoute(victims, 'ON direct 1');
        await load.more();
        await within(20_000, 'the status to name the cause', () =>
          /replicates slowly, because its sync proxy does not respond/.test(
            operator.loop.decided?.reason ?? '',
          ),
        );
        await restoreProxies();
        await untilRoute(victims, 'ON proxy 0');
        await load.more();
        await nothingLost(load);
        assert.equal(epochOf(operator), epoch);
      },
    );
  }
}

test(
  'after a failed sync, a replica reconnects only when it has applied its relay log',
  TRACED,
  async () => {
    await waitUntilHealthy(operator);
    const [replica] = replicas();
    const events = watchEvents();
    const load = await runningLoad();
    using blocker = await replica.connect('operator');
    await blocker.query('LOCK TABLES holdfast.probe READ');
    await load.more();
    await using failing = await failSyncs(proxyOf(replica).process.pid);
    await within(20_000, 'the status to name the cause', () =>
      /cannot connect .* syncing relay.* failed: EIO/.test(operator.loop.decided?.reason ?? ''),
    );
    await failing.stop();
    await load.more();
    assert.match(await routeOf(replica), /^(OFF|CONNECTING) proxy/);
    await blocker.query('UNLOCK TABLES');
    await untilRoute([replica], 'ON direct 1');
    await untilRoute([replica], 'ON proxy 0');
    await nothingLost(load);
    assert.doesNotMatch(events(), /A new primary is needed|Re-seeding/);
  },
);

test(
  'replicas that apply a commit long before they have synced it are not errant',
  TRACED,
  async () => {
    const source = cluster.member(await waitUntilHealthy(operator));
    await untilRoute(replicas(), 'ON proxy 0');
    const epoch = epochOf(operator);
    await using slow = new AsyncDisposableStack();
    const delay = [`--trace=${SYNC_CALLS}`, `--inject=${SYNC_CALLS}:delay_enter=4s`];
    for (const replica of replicas()) slow.use(await strace(proxyOf(replica).process.pid, delay));
    const committed = insertOn(source, 'slow syncs').then(() => true);
    let wasAhead = false;
    while (!(await Promise.race([committed, sleep(50, false)]))) {
      for (const { errantMs, work, status } of replicas().map(observed)) {
        assert.deepEqual({ errantMs, work }, { errantMs: 0, work: undefined });
        wasAhead ||= !isDeepStrictEqual(status?.executed, observed(source).status?.executed);
      }
    }
    assert.ok(wasAhead);
    assert.equal(epochOf(operator), epoch);
  },
);

test(
  'after a failed sync that is never reported, a replica applies its relay log before it connects directly',
  TRACED,
  async (t) => {
    t.after(restoreProxies);
    await waitUntilHealthy(operator);
    const [replica] = replicas();
    await untilRoute([replica], 'ON proxy 0');
    const load = await runningLoad();
    using blocker = await replica.connect('operator');
    await blocker.query('LOCK TABLES holdfast.probe READ');
    await load.more();
    const { pid, ended } = proxyOf(replica).process;
    proxyOf(replica).staysDown = true;
    await using _ = await strace(pid, [
      `--trace=${SYNC_CALLS}`,
      `--inject=${SYNC_CALLS}:error=EIO:signal=KILL`,
    ]);
    await ended;
    await within(20_000, 'the status to name the cause', () =>
      /sync proxy does not respond/.test(operator.loop.decided?.reason ?? ''),
    );
    await load.more(300);
    const control = controlOf(operator.context, replica.name);
    await assert.rejects(
      changeSource(control.withoutProxy(), primary(), await control.status()),
      /must apply its relay log/,
    );
    assert.match(await routeOf(replica), /^(OFF|CONNECTING) proxy/);
    await blocker.query('UNLOCK TABLES');
    await untilRoute([replica], 'ON direct 1');
    await restoreProxies();
    await untilRoute([replica], 'ON proxy 0');
    await nothingLost(load);
  },
);

slowTest('writes continue while every sync of both proxies fails', TRACED, async () => {
  const events = watchEvents();
  const load = await runningLoad();
  {
    await using failing = new AsyncDisposableStack();
    for (const replica of replicas()) failing.use(await failSyncs(proxyOf(replica).process.pid));
    await untilRoute(replicas(), 'ON direct 1');
    await load.more();
  }
  await untilRoute(replicas(), 'ON proxy 0');
  await nothingLost(load);
  assert.doesNotMatch(events(), /A new primary is needed/);
});

slowTest('without an operator, replicas reconnect to their restarted proxies', LIMIT, async () => {
  const old = primary();
  await operator.stop();
  await Promise.all(replicas(old).map((replica) => proxyOf(replica).process.kill('SIGKILL')));
  await insertOn(old, 'no operator');
  replaceOperator();
  assert.equal(await waitUntilHealthy(operator), old.name);
});

for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
  slowTest(
    `a failover succeeds if the primary dies together with a ${signal} of both proxies`,
    LIMIT,
    async (t) => {
      t.after(restoreProxies);
      const old = primary();
      const load = await runningLoad();
      await Promise.all([
        ...replicas().map((one) => breakProxy(one, signal)),
        takeDown(cluster, old),
      ]);
      await anotherPrimary(operator, old.name);
      await load.more();
      cluster.down.clear();
      await restoreProxies();
      await nothingLost(load);
    },
  );
}

const missing = Disks.missingPrerequisite();

slowTest(
  'a replica with a full disk recovers when space is freed',
  { ...LIMIT, skip: missing !== undefined && `requires ${missing}` },
  async (t) => {
    const [replica] = replicas();
    const disks = await moveToOwnDisks(cluster, [replica]);
    t.after(() => disks.close());
    await waitUntilHealthy(operator);
    const load = await runningLoad();
    await disks.fill(replica.name);
    await load.more(1000, { timeoutMs: 60_000 });
    await load.stop();
    await sleep(1000);
    assert.notDeepEqual(observed(replica).status?.executed, observed(primary()).status?.executed);
    disks.empty(replica.name);
    // mysqld retries a write to a full disk once a minute.
    await within(120_000, 'the catch-up', () =>
      sameEverywhere(cluster.members).then(
        () => true,
        () => false,
      ),
    );
    await nothingLost(load);
    await untilRoute([replica], 'ON proxy 0');
  },
);
