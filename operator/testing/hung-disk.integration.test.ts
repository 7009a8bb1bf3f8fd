import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { DiskFaults, type DiskRule } from '../../drills/harness/disk-faults.ts';
import { missingForPreload } from '../../drills/harness/preload.ts';
import { anotherPrimary, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { slowTest } from '../../testing/tiers.ts';
import { discardData } from '../act/repair/resolve-hold.ts';
import { switchover } from '../switchover.ts';
import { clientOf, sameEverywhere } from './load.ts';

const MISSING = missingForPreload();
const OPTIONS = { timeout: 170_000, skip: MISSING !== undefined && `needs ${MISSING}` };
const disk = OPTIONS.skip ? undefined : await DiskFaults.build(temporaryDirectory('hung-disk-'));
// The members inherit the environment, so they must start after it is set.
Object.assign(process.env, disk?.env);
const { cluster, insertOn, operator, primary, replicas, watchEvents, within } =
  await import('./shared-cluster.ts');

// With two rows to a page, `large` exceeds the buffer pool of 32 MiB.
const ROWS = 6000;
await primary().run(
  'USE holdfast',
  'CREATE TABLE small (id SERIAL)',
  'CREATE TABLE unrelated (id SERIAL)',
  'CREATE TABLE large (id INT PRIMARY KEY, n INT, data VARBINARY(6000))',
  `SET cte_max_recursion_depth = ${ROWS}`,
  `INSERT INTO large WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${ROWS})
    SELECT i, 0, REPEAT('x', 6000) FROM n`,
);

const UPDATE = `SET @id = CEIL(RAND() * ${ROWS}); UPDATE holdfast.large SET n = n + 1 WHERE id = @id`;
const INSERT = 'INSERT INTO holdfast.small VALUES ()';
const UNRELATED = 'INSERT INTO holdfast.unrelated VALUES ()';

type Fault = Omit<DiskRule, 'member'>;

/** Applies a fault until the test ends. By default, the operations hang. */
function inject(t: TestContext, { name }: TestMember, fault: Fault) {
  const rule = disk?.add({ member: name, delayMs: Infinity, ...fault }) ?? assert.fail();
  t.after(rule.remove);
  return rule;
}

/** Waits for a healthy cluster, and repeats each statement on its primary in a session of its own. */
async function begin(t: TestContext, ...statements: readonly string[]) {
  const old = cluster.member(await waitUntilHealthy(operator, 90_000));
  await sameEverywhere(cluster.members, 90_000);
  for (const sql of statements) {
    const client = await clientOf(old);
    t.after(() => client.destroy());
    await client.query(sql);
    const repeat = async (): Promise<never> => {
      for (;;) await Promise.all([client.query(sql), sleep(20)]);
    };
    repeat().catch(() => undefined);
  }
  return { old, events: watchEvents() };
}

/** Expects another member to accept a write while the fault lasts. */
async function expectSuccessor(t: TestContext, old: TestMember): Promise<TestMember> {
  const next = cluster.member(await anotherPrimary(operator, old.name));
  await insertOn(next, crypto.randomUUID().slice(0, 8));
  const { events } = operator.context.journal;
  t.diagnostic(events.findLast(({ text }) => text.startsWith('A new primary'))?.text ?? '');
  return next;
}

const untilUnhealthy = () =>
  within(30_000, 'a report of the stall', () => operator.loop.decided?.situation !== 'healthy');

const TRUNCATE = 'TRUNCATE holdfast.small';

async function hangDdl(t: TestContext, ddl: string, fault: Fault, writers: readonly string[]) {
  const { old } = await begin(t, ...writers);
  using session = await old.connect('operator');
  // The lock ensures that no writer of this table is in its commit when the fault begins.
  await session.query('LOCK TABLES holdfast.small WRITE');
  inject(t, old, fault);
  session.query(ddl).catch(() => undefined);
  await expectSuccessor(t, old);
}

test('a primary is replaced if its writers hang on uncached pages', OPTIONS, async (t) => {
  const { old } = await begin(t, UPDATE, UPDATE);
  inject(t, old, { operations: ['read'], files: ['tables'] });
  await untilUnhealthy();
  assert.equal(primary(), old);
  await expectSuccessor(t, old);
});

test('a primary is replaced if its writers wait behind a hung TRUNCATE', OPTIONS, (t) =>
  hangDdl(t, TRUNCATE, { operations: ['write', 'sync'], files: ['tables'] }, [INSERT]),
);

for (const operation of ['open', 'rename', 'unlink'] as const) {
  for (const ddl of [TRUNCATE, 'ALTER TABLE holdfast.small FORCE']) {
    slowTest(`unrelated commits do not hide a hung ${operation} in ${ddl}`, OPTIONS, (t) =>
      hangDdl(t, ddl, { operations: [operation], files: ['tables'] }, [INSERT, UNRELATED]),
    );
  }
}

const OPERATIONS = [
  ['tables', ['read', 'write', 'sync']],
  ['undo log', ['write', 'sync']],
  ['redo log', ['write', 'sync']],
  ['binary log', ['read', 'write', 'sync']],
] as const;
const EFFECTS = { hangs: {}, fails: { delayMs: 0, error: 'EIO' } } as const;

for (const [verb, effect] of Object.entries(EFFECTS)) {
  for (const [file, operations] of OPERATIONS) {
    for (const operation of operations) {
      slowTest(`writes resume if each ${operation} of the ${file} ${verb}`, OPTIONS, async (t) => {
        const { old } = await begin(t, UPDATE, UPDATE, UNRELATED);
        inject(t, old, { operations: [operation], files: [file], ...effect });
        await expectSuccessor(t, old);
      });
    }
  }
}

const FAULTS: Readonly<Record<string, Fault>> = {
  'page reads': { operations: ['read'], files: ['tables'] },
  'binary log syncs': { operations: ['sync'], files: ['binary log'] },
  'file operations': {},
};

for (const [what, fault] of Object.entries(FAULTS)) {
  slowTest(`a switchover leaves a primary whose ${what} begin to hang`, OPTIONS, async (t) => {
    const { old } = await begin(t, UPDATE, UPDATE);
    const rule = inject(t, old, fault);
    await within(30_000, 'a hung operation', () => rule.matches() > 0);
    t.after(operator.loop.requestSwitchover(undefined));
    await expectSuccessor(t, old);
  });

  slowTest(`a switchover avoids a replica whose ${what} begin to hang`, OPTIONS, async (t) => {
    const { old } = await begin(t, UPDATE, UPDATE);
    const [hung, working] = replicas(old);
    const rule = inject(t, hung, fault);
    await within(30_000, 'a hung operation', () => rule.matches() > 0);
    await switchover(operator.context, operator.loop, undefined);
    assert.equal(await expectSuccessor(t, old), working);
  });
}

slowTest('a session that waits for a hung event scheduler is not killed', OPTIONS, async (t) => {
  const { old } = await begin(t);
  using session = await old.connect('operator');
  await session.query('CREATE EVENT holdfast.tick ON SCHEDULE EVERY 1 SECOND DO DO 0');
  const select = async (sql: string) =>
    (await session.query({ sql, rowsAsArray: true }))[0] as unknown[];
  const rule = inject(t, old, { operations: ['write'], files: ['redo log'] });
  const committing = `SELECT 1 FROM performance_schema.threads
    WHERE NAME = 'thread/sql/event_scheduler' AND PROCESSLIST_STATE = 'waiting for handler commit'`;
  await within(30_000, 'a hung scheduler', async () => (await select(committing)).length > 0);
  const lock = operator.context.locks.of(old.name);
  await assert.rejects(lock.run('SET GLOBAL event_scheduler = OFF', 200), {
    name: 'DeadlineError',
  });
  assert.equal(await lock.takeFromOther(), false);
  const waiting = `SELECT command FROM information_schema.processlist
    WHERE state = 'Waiting for the scheduler to stop'`;
  assert.deepEqual(await select(waiting), [['Query']]);
  rule.remove();
  await cluster.member(await waitUntilHealthy(operator, 90_000)).run('DROP EVENT holdfast.tick');
});

/** Longer than the operator tolerates a hung file operation. */
const PATIENCE_MS = 15_000;

for (const lock of ['SELECT * FROM holdfast.small FOR UPDATE', 'FLUSH TABLES WITH READ LOCK']) {
  slowTest(`no failover while writers and DDL wait behind ${lock}`, OPTIONS, async (t) => {
    const { old, events } = await begin(t, INSERT, INSERT);
    using holder = await old.connect('operator');
    await holder.beginTransaction();
    await holder.query(lock);
    const truncated = old.run(TRUNCATE);
    await sleep(PATIENCE_MS);
    holder.destroy();
    await truncated;
    assert.doesNotMatch(events(), /A new primary is needed/);
  });
}

for (const operation of ['rename', 'unlink'] as const) {
  slowTest(`no failover while DDL needs 24 s to ${operation} many files`, OPTIONS, async (t) => {
    const table = `holdfast.parts_${operation}`;
    await primary().run(`CREATE TABLE ${table} (id SERIAL) PARTITION BY HASH (id) PARTITIONS 40`);
    const { old, events } = await begin(t, `INSERT INTO ${table} VALUES ()`);
    const rule = inject(t, old, { operations: [operation], files: ['tables'], delayMs: 600 });
    await old.run(`TRUNCATE ${table}`);
    assert.ok(rule.matches() >= 40);
    assert.doesNotMatch(events(), /A new primary is needed/);
  });
}

slowTest('no failover while DDL waits for locked optimizer statistics', OPTIONS, async (t) => {
  const { old, events } = await begin(t, INSERT);
  using holder = await old.connect('operator');
  await holder.query('ANALYZE TABLE holdfast.small');
  await holder.beginTransaction();
  await holder.query('UPDATE mysql.innodb_table_stats SET n_rows = n_rows + 1');
  const renamed = old.run('USE holdfast', 'RENAME TABLE small TO moved, moved TO small');
  assert.equal(await Promise.race([renamed, sleep(PATIENCE_MS, 'waiting')]), 'waiting');
  holder.destroy();
  await renamed;
  assert.doesNotMatch(events(), /A new primary is needed/);
});

slowTest('no failover during a long statement on a slow disk', OPTIONS, async (t) => {
  const { old, events } = await begin(t);
  const rule = inject(t, old, { operations: ['read'], files: ['tables'], delayMs: 400 });
  const updated = old.run('UPDATE holdfast.large SET n = 0 WHERE n < 0');
  await untilUnhealthy();
  await sleep(PATIENCE_MS);
  rule.remove();
  await updated;
  assert.doesNotMatch(events(), /A new primary is needed/);
});

slowTest(
  'a re-seed succeeds after a disk error has closed the binary log index',
  OPTIONS,
  async (t) => {
    const { old } = await begin(t);
    const [victim] = replicas(old);
    const since = operator.context.journal.events.at(-1)?.at ?? '';
    const hasLogged = (pattern: RegExp) => () =>
      operator.context.journal.events.some(({ at, text }) => at > since && pattern.test(text));
    const rule = disk?.add({
      member: victim.name,
      operations: ['open'],
      files: ['binary log'],
      error: 'ENOSPC',
    });
    t.after(() => rule?.remove());
    await discardData(operator.context, victim.name);
    await within(60_000, 'a failed clone', hasLogged(/binlog\.index/));
    rule?.remove();
    await within(90_000, 'the re-seed', hasLogged(/was re-seeded/));
    await waitUntilHealthy(operator, 60_000);
    await sameEverywhere(cluster.members, 90_000);
  },
);
