import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { anotherPrimary, textsOf, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { readKeptBinlogs } from './kept-binlogs.ts';
import { rowsOn, sameEverywhere, startLoad } from './load.ts';
import { asRoot, clientAsRoot } from './root.ts';
import { cluster, nothingLost, operator } from './shared-cluster.ts';

const LIMIT = { timeout: 300_000 };
/**
 * Timeout for the cluster to become healthy. It is long because, under load, a partially received
 * transaction can delay a re-seed by over a minute.
 */
const HEALTHY_MS = 180_000;
const RESET = 'RESET BINARY LOGS AND GTIDS';

const healthyPrimary = async (): Promise<TestMember> =>
  cluster.member(await waitUntilHealthy(operator, HEALTHY_MS));

test(
  'without SET ROLE, root is denied RESET BINARY LOGS and RESET REPLICA, and no write is lost',
  LIMIT,
  async () => {
    const load = startLoad(cluster, 2);
    await load.more(20);
    for (const member of cluster.members) {
      for (const statement of [RESET, 'RESET REPLICA']) {
        await assert.rejects(asRoot(member, statement), { errno: 1227, message: /RELOAD/ });
      }
    }
    await load.more(20);
    await nothingLost(load);
  },
);

test(
  'root can flush tables and privileges, and can flush logs after SET ROLE ALL',
  LIMIT,
  async () => {
    const primary = await healthyPrimary();
    await asRoot(primary, 'FLUSH PRIVILEGES; FLUSH STATUS; FLUSH TABLES WITH READ LOCK');
    await asRoot(primary, "PURGE BINARY LOGS BEFORE '2000-01-01'");
    for (const flags of [['--source-data'], ['--flush-logs', '--init-command=SET ROLE ALL']]) {
      const args = ['--single-transaction', ...flags, 'holdfast'];
      const { stdout, stderr } = await clientAsRoot('mysqldump', primary, args);
      assert.match(stdout, /Dump completed/, stderr);
    }
  },
);

test('a GTID reset on an idle primary causes a failover, and loses no write', LIMIT, async () => {
  const old = await healthyPrimary();
  const load = startLoad(cluster, 1);
  await load.more(20);
  await load.stop();
  await asRoot(old, `SET ROLE ALL; ${RESET}`);
  await anotherPrimary(operator, old.name);
  await healthyPrimary();
  assert.doesNotMatch(textsOf(operator), new RegExp(`that ${old.name} never had`));
  await nothingLost(load);
});

test(
  'the operator detects a GTID reset on a primary that keeps committing, and saves the binary logs of the commits after the reset',
  LIMIT,
  async () => {
    const old = await healthyPrimary();
    const slow = cluster.members.find((member) => member !== old) ?? assert.fail();
    const root = await old.connectAsRoot();
    await root.query('SET ROLE ALL; FLUSH BINARY LOGS');
    const load = startLoad(cluster, 12);
    await load.more(100);

    // Freeze a replica so that its acknowledgments arrive after the GTID reset. The reset restarts
    // the binary log numbering, so those late acknowledgments carry higher positions than any new
    // commit, and appear to cover the new commits.
    await slow.freeze();
    await sleep(100);
    const earlier = [...load.acknowledged];
    await root.query(RESET);
    await slow.thaw();
    root.destroy();

    await anotherPrimary(operator, old.name);
    await healthyPrimary();
    const failedOverAt = load.acknowledged.length;
    await load.more(20);
    await load.stop();
    await sameEverywhere(cluster.members);

    const [rows, ...others] = await Promise.all(cluster.members.map(rowsOn));
    for (const other of others) assert.deepEqual(other, rows);
    const missing = (values: readonly string[]): string[] =>
      values.filter((value) => rows?.get(value) !== 1);
    assert.deepEqual(missing([...earlier, ...load.acknowledged.slice(failedOverAt)]), []);
    const kept = await readKeptBinlogs(old);
    assert.deepEqual(
      missing(load.acknowledged).filter((value) => !kept.includes(`'${value}'`)),
      [],
    );
  },
);
