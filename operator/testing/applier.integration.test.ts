import assert from 'node:assert/strict';
import { readFileSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, test } from 'node:test';
import { APPLIER_DEADLOCK_STATEMENT } from '../../common/mysql/applier-deadlock.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { DEADLOCK_APPLIERS } from '../../testing/fixtures/xa.ts';
import { anotherPrimary, takeDown, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { slowTest } from '../../testing/tiers.ts';
import { rowsOn, sameEverywhere, type Load } from './load.ts';
import { valueOnEach } from './root.ts';
import {
  cluster,
  insertOn,
  nothingLost,
  observed,
  operator,
  primary,
  replaceOperator,
  replicas,
  runningLoad,
  watchEvents,
  within,
} from './shared-cluster.ts';

/* Tests the repair of replicas that cannot apply what the primary has logged. */

const LIMIT = { timeout: 150_000 };

/** Returns the operator's event messages since the current test began. */
let texts: () => string;
beforeEach(() => void (texts = watchEvents()));

const countOf = (pattern: RegExp): number => texts().split(pattern).length - 1;

const deadlockAppliers = (): Promise<void> => primary().run(...DEADLOCK_APPLIERS);

const sums = async (): Promise<readonly number[]> =>
  (await valueOnEach(cluster.members, 'SELECT SUM(n) FROM holdfast.shelf')).map(Number);

const reseeded = (times: number): Promise<void> =>
  within(60_000, `${times} re-seeds`, () => countOf(/ was re-seeded /) === times);

async function failOver(): Promise<void> {
  const old = primary();
  await takeDown(cluster, old);
  await anotherPrimary(operator, old.name);
  cluster.down.delete(old.name);
}

test(
  'two appliers that wait for a prepared XA transaction are re-seeded in turn, under load',
  LIMIT,
  async () => {
    const load = await runningLoad();
    await deadlockAppliers();
    await primary().run("XA COMMIT 'shelf'");
    await reseeded(2);
    assert.match(texts(), /cannot apply replicated transactions: the applier is deadlocked/);
    assert.match(texts(), /Re-seeding[^]* was re-seeded [^]*Re-seeding[^]* was re-seeded /);
    assert.equal(countOf(/Re-seeding/), 2);
    await waitUntilHealthy(operator);
    await failOver();
    await load.more();
    await nothingLost(load);
    assert.deepEqual(await sums(), [34, 34, 34]);
  },
);

test(
  "an applier that waits for a reader's lock is not deadlocked, even after a page split",
  LIMIT,
  async () => {
    const [replica] = replicas();
    await primary().run(
      'CREATE TABLE holdfast.wide (id INT PRIMARY KEY, pad VARCHAR(2000))',
      "INSERT INTO holdfast.wide VALUES (1000, 'x')",
    );
    await sameEverywhere(cluster.members);
    using reader = await replica.connect('operator');
    await reader.query('BEGIN');
    await reader.query('SELECT * FROM holdfast.wide WHERE id = 1000 FOR SHARE');
    const rows = Array.from({ length: 50 }, (_, id) => `(${id}, REPEAT('x', 1000))`);
    await primary().run(
      `INSERT INTO holdfast.wide VALUES ${rows.join()}`,
      "UPDATE holdfast.wide SET pad = 'y' WHERE id = 1000",
    );
    const valueOf = async (sql) => Number((await valueOnEach([replica], sql))[0]);
    const waits = 'SELECT COUNT(*) FROM performance_schema.data_lock_waits';
    await waitFor('the lock wait', async () => (await valueOf(waits)) > 0);
    assert.equal(await valueOf(APPLIER_DEADLOCK_STATEMENT), 0);
  },
);

slowTest('a prepared XA transaction outlasts the re-seeds that it causes', LIMIT, async () => {
  await deadlockAppliers();
  await reseeded(2);
  await waitUntilHealthy(operator);
  await failOver();
  await primary().run("XA COMMIT 'shelf'");
  await waitUntilHealthy(operator);
  await sameEverywhere(cluster.members);
  assert.deepEqual(await sums(), [34, 34, 34]);
});

slowTest(
  'with two deadlocked appliers, a failover waits for the old primary, and loses no write',
  LIMIT,
  async () => {
    const old = primary();
    await operator.stop();
    await deadlockAppliers();
    await old.run("XA COMMIT 'shelf'");
    await insertOn(old, 'behind-the-deadlock');
    await takeDown(cluster, old);
    replaceOperator();
    await within(30_000, 'the refusal', () =>
      /cannot apply \(the applier is deadlocked.*Start the last primary/.test(texts()),
    );
    cluster.down.delete(old.name);
    await reseeded(2);
    await waitUntilHealthy(operator);
    await sameEverywhere(cluster.members);
    assert.deepEqual(await sums(), [34, 34, 34]);
    for (const member of cluster.members)
      assert.equal((await rowsOn(member)).get('behind-the-deadlock'), 1, member.name);
  },
);

slowTest('no write is lost if the primary dies between the two re-seeds', LIMIT, async () => {
  const load = await runningLoad();
  await deadlockAppliers();
  await primary().run("XA COMMIT 'shelf'");
  await reseeded(1);
  await primary().kill('SIGKILL');
  await reseeded(2);
  await load.more();
  await nothingLost(load);
  assert.deepEqual(await sums(), [34, 34, 34]);
});

slowTest(
  'two appliers that fail at a multi-table DELETE are re-seeded in turn, under load',
  LIMIT,
  async () => {
    const load = await runningLoad();
    await primary().run(
      'USE holdfast',
      'CREATE TABLE parent (id INT PRIMARY KEY)',
      'CREATE TABLE child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE)',
      'INSERT INTO parent VALUES (1), (2)',
      'INSERT INTO child VALUES (1), (2)',
      'DELETE p, c FROM parent p STRAIGHT_JOIN child c ON c.id = p.id WHERE p.id = 1',
    );
    await reseeded(2);
    await nothingLost(load);
    assert.deepEqual(
      (await valueOnEach(cluster.members, 'SELECT SUM(id) FROM holdfast.child')).map(Number),
      [2, 2, 2],
    );
  },
);

/** Creates a table, and returns an update of it that crashes the replicas. */
async function crashingUpdate(table: string): Promise<string> {
  await primary().run(
    `CREATE TABLE ${table} (n INT NOT NULL, body TEXT, FULLTEXT (body))`,
    `INSERT ${table} VALUES (1, 'a'), (1, 'aa')`,
  );
  await sameEverywhere(cluster.members);
  // The first row becomes equal to the second. An applier changes it twice, and fails an assertion.
  return `UPDATE ${table} SET body = CONCAT(body, 'a')`;
}

const bodiesOf = (table: string): string => `SELECT GROUP_CONCAT(body ORDER BY body) FROM ${table}`;

/** Waits for the repair of both replicas, and checks that all members have the update. */
async function repairedAfterCrash(table: string, load: Load): Promise<void> {
  await within(100_000, 'the re-seeds', () =>
    replicas().every(({ name }) => texts().includes(`${name} was re-seeded `)),
  );
  assert.match(texts(), /cannot apply replicated transactions: mysqld exited each time/);
  await load.more();
  await nothingLost(load);
  assert.deepEqual(await valueOnEach(cluster.members, bodiesOf(table)), Array(3).fill('aa,aaa'));
}

test(
  'two replicas that a transaction crashes are re-seeded in turn, under load',
  LIMIT,
  async () => {
    const update = await crashingUpdate('holdfast.note');
    const load = await runningLoad();
    await primary().run('BEGIN', update, 'COMMIT');
    await repairedAfterCrash('holdfast.note', load);
    assert.match(texts(), /Re-seeding[^]* was re-seeded [^]*Re-seeding[^]* was re-seeded /);
    assert.equal(countOf(/Re-seeding/), 2);
  },
);

slowTest(
  'replicas that crash before they have the whole transaction are re-seeded, unless a failover drops it',
  LIMIT,
  async (t) => {
    const table = 'holdfast.long_note';
    await primary().run('CREATE TABLE holdfast.pad (id INT PRIMARY KEY, pad VARBINARY(200))');
    const update = await crashingUpdate(table);
    const load = await runningLoad();
    let isCommitted = true;
    try {
      await primary().run(
        'BEGIN',
        update,
        'SET cte_max_recursion_depth = 300000',
        `INSERT holdfast.pad WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < 300000)
        SELECT id, RANDOM_BYTES(200) FROM ids`,
        'COMMIT',
      );
    } catch (error) {
      // The commit stalls while the replicas crash, so the operator may replace the primary.
      assert.equal(error.code, 'PROTOCOL_CONNECTION_LOST');
      assert.match(texts(), /stalled/);
      await waitUntilHealthy(operator, 100_000);
      await load.more();
      isCommitted = (await valueOnEach([primary()], bodiesOf(table)))[0] !== 'a,aa';
      t.diagnostic(`The commit was interrupted, and ${isCommitted ? 'kept' : 'dropped'}.`);
    }
    if (isCommitted) await repairedAfterCrash(table, load);
    else await nothingLost(load);
    const counts = await valueOnEach(cluster.members, 'SELECT COUNT(*) FROM holdfast.pad');
    assert.deepEqual(counts.map(Number), Array(3).fill(isCommitted ? 300_000 : 0));
    await primary().run('DROP TABLE holdfast.pad');
  },
);

const applyingFor = (member: TestMember, ms: number): Promise<void> =>
  within(20_000, 'a long wait', () => (observed(member).status?.applier.applyingMs ?? 0) > ms);

test('an applier that waits for a client is not taken for deadlocked', LIMIT, async () => {
  const [byRow, byTable] = replicas();
  await primary().run('CREATE TABLE holdfast.open (id INT PRIMARY KEY)');
  await sameEverywhere(cluster.members);
  {
    using rowReader = await byRow.connect('operator');
    using tableReader = await byTable.connect('operator');
    await rowReader.query('BEGIN');
    await rowReader.query('SELECT * FROM holdfast.probe FOR SHARE');
    await tableReader.query('LOCK TABLES holdfast.probe READ');
    await primary().run(
      "XA START 'open'",
      'INSERT INTO holdfast.open VALUES (1)',
      "XA END 'open'",
      "XA PREPARE 'open'",
    );
    await insertOn(primary(), 'behind-a-reader');
    await primary().run("XA COMMIT 'open'", 'DELETE FROM holdfast.open');
    for (const member of [byRow, byTable]) {
      await applyingFor(member, 2500);
      assert.equal(observed(member).status?.applier.error, '', member.name);
    }
  }
  await sameEverywhere(cluster.members);
  assert.doesNotMatch(texts(), /deadlocked|Re-seeding/);
});

/**
 * Fails over to a restarted replica whose relay log reuses an XA ID, and has the only surviving
 * copy of a write.
 * @param lostBytes how much of a further, unacknowledged transaction is missing from that log
 */
async function failOverAfterReuse(value: string, lostBytes: number): Promise<void> {
  const [holder, other] = replicas();
  const old = primary();
  await operator.stop();
  await other.run("STOP REPLICA IO_THREAD FOR CHANNEL ''");
  await holder.run("STOP REPLICA SQL_THREAD FOR CHANNEL ''");
  for (const suffix of ['1', '2'])
    await old.run(
      "XA START 'again'",
      `INSERT INTO holdfast.probe (value) VALUES ('${value}-${suffix}')`,
      "XA END 'again'",
      "XA PREPARE 'again'",
      "XA COMMIT 'again'",
    );
  await insertOn(old, value);
  await insertOn(old, `${value}-tail`);
  await takeDown(cluster, old);
  await takeDown(cluster, holder);
  const names = readFileSync(join(holder.dataDir, 'relay.index'), 'utf8').trim().split('\n');
  const newest = join(holder.dataDir, names.at(-1) ?? '');
  truncateSync(newest, statSync(newest).size - lostBytes);
  cluster.down.delete(holder.name);
  replaceOperator();
  await insertOn(cluster.member(await anotherPrimary(operator, old.name)), `${value}-after`);
  cluster.down.delete(old.name);
  await waitUntilHealthy(operator, 60_000);
  await sameEverywhere(cluster.members);
  for (const member of cluster.members) {
    const rows = await rowsOn(member);
    const counts = ['-1', '-2', '', '-after'].map((suffix) => rows.get(value + suffix));
    assert.deepEqual(counts, [1, 1, 1, 1], member.name);
  }
}

test(
  'a restarted replica keeps the writes that follow a reused XA ID in its relay log',
  LIMIT,
  () => failOverAfterReuse('reused', 0),
);

slowTest('a relay log with a reused XA ID may end within a transaction', LIMIT, () =>
  failOverAfterReuse('partial', 31),
);

slowTest('a relay log with a reused XA ID may end within an event', LIMIT, () =>
  failOverAfterReuse('torn', 10),
);
