import assert from 'node:assert/strict';
import { delimiter, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { signalGroup } from '../../../common/system/processes.ts';
import { runCli } from '../../../drills/harness/cli.ts';
import { requireRunning } from '../../../platform/local/commands/running.ts';
import { DEADLOCK_APPLIERS } from '../../../testing/fixtures/xa.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { set, TestStack } from '../../../testing/harness/test-stack.ts';
import { queryRestored } from '../../../testing/releases/release.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { restorableNow } from '../testing/stack.ts';

/* Tests transactions that a restore cannot replay. MYSQL_84_DIR must point to MySQL 8.4. */

const OLD = process.env['MYSQL_84_DIR'] ?? '';
const OPTIONS = { skip: OLD === '' && 'needs the setting MYSQL_84_DIR', timeout: 600_000 };
if (OLD !== '') process.env['PATH'] = join(OLD, 'bin') + delimiter + (process.env['PATH'] ?? '');

const SCHEMA = [
  'CREATE DATABASE shop',
  'CREATE TABLE shop.parent (id INT PRIMARY KEY)',
  `CREATE TABLE shop.child (id INT PRIMARY KEY,
    FOREIGN KEY (id) REFERENCES shop.parent (id) ON DELETE CASCADE)`,
  'INSERT INTO shop.parent VALUES (1), (2)',
  'INSERT INTO shop.child VALUES (1), (2)',
];

async function startStack(t: TestContext): Promise<TestStack> {
  const BACKUP_REPOSITORY = join(temporaryDirectory('holdfast-gap-'), 'backups');
  const stack = await TestStack.create({ env: { BACKUP_REPOSITORY, BACKUP_UPLOAD_SECONDS: '1' } });
  t.after(stack.kill);
  await stack.start(...set('databaseOnly=true'));
  for (const sql of SCHEMA) await stack.query(sql);
  await restorableNow(stack);
  return stack;
}

/** Runs `work`, then waits until both replicas have been re-seeded. */
async function reseedBy(stack: TestStack, work: () => Promise<unknown>): Promise<void> {
  const uuids = (await stack.status()).operator?.members.map(({ serverUuid }) => serverUuid) ?? [];
  await work();
  await stack.until(
    'two re-seeds',
    ({ operator }) =>
      operator?.members.filter(
        ({ role, serverUuid }) => role === 'replica' && !uuids.includes(serverUuid),
      ).length === 2,
  );
}

/**
 * Triggers MySQL bug 102586: the binlog deletes a child row that the applier's cascade has already
 * deleted.
 */
const breakAppliers = (stack: TestStack): Promise<void> =>
  reseedBy(stack, async () => {
    using root = await stack.connect();
    await root.query('USE shop');
    await root.query(
      'DELETE p, c FROM parent p STRAIGHT_JOIN child c ON c.id = p.id WHERE p.id = 1',
    );
  });

/**
 * Restores the backup to the time `at`, in a temporary directory.
 * @returns the IDs that `sql` selects from the restored data, or the error message
 */
async function restored(
  stack: TestStack,
  at: string,
  signal: AbortSignal,
  sql = 'SELECT id FROM shop.parent ORDER BY id',
): Promise<string> {
  const data = join(temporaryDirectory('holdfast-gap-'), 'data');
  const { code, stderr } = await runCli(
    ['restore', '--data', data, '--of', stack.dataDir, '--at', at],
    stack.env,
  );
  if (code !== 0) return stderr;
  const rows = await queryRestored(data, sql, signal);
  return rows.map(({ id }) => String(id)).join();
}

/**
 * Asserts that the backup status shows one gap in the restorable time range, and that restores to
 * times before and after the gap succeed.
 */
async function assertGap(stack: TestStack, after: string, signal: AbortSignal): Promise<void> {
  const { restorableUntil, gaps, problem } = await restorableNow(stack);
  assert.equal(await restored(stack, restorableUntil ?? '', signal), after);
  assert.deepEqual([gaps.length, problem], [1, null]);
  const { from } = gaps[0] ?? assert.fail();
  const inside = new Date(Date.parse(from) + 1).toISOString();
  assert.match(await restored(stack, inside, signal), /The backups have a gap from .* Restorable/s);
  assert.equal(await restored(stack, from, signal), '1,2');
}

test(
  'a transaction that replicas cannot apply leaves a gap in the time range that backups can restore',
  OPTIONS,
  async (t) => {
    const stack = await startStack(t);
    await breakAppliers(stack);
    await assertGap(stack, '2', t.signal);
  },
);

slowTest(
  'archiving resumes with a new full backup after a prepared XA transaction has deadlocked both appliers',
  OPTIONS,
  async (t) => {
    const stack = await startStack(t);
    await reseedBy(stack, async () => {
      using root = await stack.connect();
      for (const sql of [...DEADLOCK_APPLIERS, "XA COMMIT 'shelf'"]) await root.query(sql);
      await root.query('INSERT INTO shop.parent SELECT SUM(n) FROM holdfast.shelf');
    });
    await assertGap(stack, '1,2,34', t.signal);
  },
);

slowTest(
  'the restorable time range has a gap if replication broke and the primary changed while the backup process was frozen',
  OPTIONS,
  async (t) => {
    const stack = await startStack(t);
    // The supervisor replaces a frozen backup process, so look up the current one for each signal.
    const signal = (name: NodeJS.Signals): void => {
      const backup = requireRunning(stack.dataDir).processes.find((one) => one.name === 'backup');
      if (backup !== undefined) signalGroup(backup.pid, name);
    };
    signal('SIGSTOP');
    using freezing = setInterval(signal, 100, 'SIGSTOP');
    await breakAppliers(stack);
    await stack.primary();
    await stack.output('switchover');
    clearInterval(freezing);
    signal('SIGKILL');
    await assertGap(stack, '2', t.signal);
  },
);

slowTest(
  'the restorable time range has a gap after `holdfast data keep` accepts a write that bypassed the binary log',
  OPTIONS,
  async (t) => {
    const stack = await startStack(t);
    const primary = await stack.primary();
    {
      using root = await stack.connect();
      await root.query('SET sql_log_bin = 0');
      await root.query('INSERT INTO shop.parent VALUES (3)');
      await root.query('SET sql_log_bin = 1');
    }
    await reseedBy(stack, () => stack.output('data', 'keep', primary, '--yes'));
    await stack.query('UPDATE shop.parent SET id = 4 WHERE id = 3');
    await assertGap(stack, '1,2,4', t.signal);
  },
);

slowTest(
  "a restore has the primary's rows after `holdfast verify` has found that the replicas computed others",
  OPTIONS,
  async (t) => {
    const stack = await startStack(t);
    const { copiedAt } = await restorableNow(stack);
    await reseedBy(stack, async () => {
      using root = await stack.connect();
      await root.query('SET div_precision_increment = 20');
      await root.query('CREATE TABLE shop.part (n INT, id DECIMAL(30,20) AS (n / 3) STORED)');
      // The operator compares a new table by itself, and must not find the difference first.
      await stack.output('verify');
      await root.query('INSERT INTO shop.part (n) VALUES (1)');
      const { code, stdout } = await runCli(['verify', '--data', stack.dataDir], stack.env);
      assert.equal(stdout.match(/differs from the primary in `shop`.`part`/g)?.length, 2, stdout);
      assert.equal(code, 1);
    });
    await stack.until('a new full backup', ({ backup }) => backup?.copiedAt !== copiedAt);
    assert.match(await stack.output('verify'), /^All members have the same rows/);
    const at = (await restorableNow(stack)).restorableUntil ?? '';
    const third = await restored(stack, at, t.signal, 'SELECT id FROM shop.part');
    assert.equal(third, '0.33333333333333333333');
  },
);
