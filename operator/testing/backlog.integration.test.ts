import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import {
  anotherPrimary,
  lastPrimaryOf,
  takeDown,
  textsOf,
  waitUntilHealthy,
} from '../../testing/harness/cluster.ts';
import { value } from '../../testing/harness/replication.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { NEEDS_STRACE } from '../../testing/harness/strace.ts';
import { startLoad } from './load.ts';
import {
  cluster,
  nothingLost,
  observed,
  operator,
  proxyOf,
  replaceOperator,
  replicas,
} from './shared-cluster.ts';
import { traceSyncs } from './syncs.ts';

const TRACED = { timeout: 170_000, skip: NEEDS_STRACE };
const INSERT = "INSERT INTO holdfast.probe (value) VALUES ('backlog')";
const MODE =
  "SELECT CONCAT(@@sync_relay_log, ' ', VARIABLE_VALUE) FROM performance_schema.global_status" +
  " WHERE VARIABLE_NAME = 'Rpl_semi_sync_replica_status'";
/**
 * strace slows every system call, so a traced member may miss the quorum poll of a new operator.
 * That attempt changes nothing. These tests are about the steps after the fence.
 */
const PROMOTION_FAILED = / fenced: [^]*Changing the primary failed/;

afterEach(() => cluster.down.clear());

async function roles() {
  const primary = cluster.member(await waitUntilHealthy(operator));
  const [first, second] = replicas(primary);
  return { primary, first, second };
}

async function bypassProxy(replica: TestMember): Promise<void> {
  proxyOf(replica).staysDown = true;
  await proxyOf(replica).process.kill('SIGKILL');
  await waitFor('a direct connection', () => {
    const { status, work } = observed(replica);
    return status?.receiver.isProxied === false && work === undefined;
  });
}

/** Stops the operator and a replica's receiver, then commits transactions to create a backlog. */
async function leaveBehind(primary: TestMember, replica: TestMember, count: number): Promise<void> {
  await operator.stop();
  await replica.run('STOP REPLICA IO_THREAD');
  const inserts = Array<string>(count / 10).fill(INSERT);
  await Promise.all(Array.from({ length: 10 }, () => primary.run(...inserts)));
}

test(
  'during a failover, the only remaining replica fetches its missing transactions without syncing each one to disk',
  TRACED,
  async () => {
    const { primary, first, second } = await roles();
    await leaveBehind(primary, second, 1000);
    await takeDown(cluster, primary);
    const detach = await traceSyncs(second, 'relay', 10);
    replaceOperator();
    const load = startLoad(cluster);
    assert.equal(await anotherPrimary(operator, primary.name), first.name);
    const syncs = await detach();
    assert.ok(syncs < 100, `${syncs} syncs; a direct connection needs 5,000`);
    await load.more();
    assert.doesNotMatch(textsOf(operator), PROMOTION_FAILED);
    assert.equal(await value(await second.connect('operator'), MODE), '0 ON');
    cluster.down.clear();
    await nothingLost(load);
  },
);

test(
  'repairs a replica that was left with relay log syncs and semisynchronous acknowledgments disabled',
  TRACED,
  async () => {
    const { first } = await roles();
    await bypassProxy(first);
    await operator.stop();
    await first.run('STOP REPLICA IO_THREAD');
    await first.run('SET GLOBAL rpl_semi_sync_replica_enabled = OFF, GLOBAL sync_relay_log = 0');
    await first.run("START REPLICA IO_THREAD FOR CHANNEL ''");
    const connection = await first.connect('operator');
    const heard = `SELECT CAST(LAST_HEARTBEAT_TIMESTAMP AS CHAR) FROM performance_schema.replication_connection_status
    WHERE CHANNEL_NAME = ''`;
    const earlier = await value(connection, heard);
    await waitFor('a heartbeat', async () => (await value(connection, heard)) !== earlier, STRICT);
    const detach = await traceSyncs(first, 'relay');
    replaceOperator();
    await waitFor(
      'acknowledgments',
      async () => (await value(connection, MODE)) === '1 ON',
      STRICT,
    );
    assert.notEqual(await detach(), 0);
    proxyOf(first).staysDown = false;
  },
);

test(
  "a promotion does not time out while the new primary's only replica is catching up slowly but steadily",
  TRACED,
  async () => {
    const { primary, first, second } = await roles();
    await bypassProxy(second);
    await leaveBehind(primary, second, 20);
    await takeDown(cluster, primary);
    // Slow the replica down, so that catching up takes 8 s: 20 transactions, with five 80 ms syncs
    // each. That exceeds the 5 s that the new primary's first commit may wait without progress.
    const detach = await traceSyncs(second, 'relay', 80);
    replaceOperator();
    assert.equal(await anotherPrimary(operator, primary.name), first.name);
    await detach();
    assert.doesNotMatch(textsOf(operator), PROMOTION_FAILED);
    assert.equal(lastPrimaryOf(operator), first.name);
  },
);
