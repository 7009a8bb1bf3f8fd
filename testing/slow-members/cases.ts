import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { until } from '../../common/async/wait.ts';
import type { DiskRule } from '../../drills/harness/disk-faults.ts';
import { statusLines } from '../../platform/status/status-lines.ts';
import type { StatusView } from '../../platform/status/view.ts';

/* A shutdown, a crash recovery and a re-seed that take as long as those of a large database. */

/** An installation on either platform. */
export interface TestBed {
  /** How long each case is slowed down. */
  readonly slowMs: number;
  readonly status: () => Promise<StatusView>;
  /** Runs statements as root, and returns the first row, with its values separated by spaces. */
  readonly sql: (member: string, ...statements: readonly string[]) => Promise<string>;
  /** Slows a member's disk. @returns a function that ends the delay */
  readonly slowDown: (rule: DiskRule) => Promise<() => Promise<void>>;
  /** Restarts the first replica gracefully. @returns its log, once it has stopped */
  readonly restart: (member: string) => Promise<string>;
  readonly kill: (member: string) => Promise<void>;
  readonly restartOperators: () => Promise<void>;
  readonly holdfast: (...args: readonly string[]) => Promise<string>;
}

const ROWS = 60_000;
const BATCH = 1000;

/** Waits until the cluster is healthy, and all members have the same transactions. */
async function settled(bed: TestBed): Promise<{ primary: string; replica: string }> {
  return await until({ what: 'A healthy cluster', timeoutMs: 300_000, everyMs: 1000 }, async () => {
    const { operator, processes } = await bed.status();
    const { primary = null, situation, members = [] } = operator ?? {};
    const replica = members.find(({ name }) => name !== primary)?.name;
    const isSettled =
      situation === 'healthy' &&
      members.every(({ missingCount }) => missingCount === 0) &&
      processes.every(({ state }) => state === 'running');
    return isSettled && primary !== null && replica !== undefined ? { primary, replica } : null;
  });
}

/** Creates a table of 250 MB, with four rows in a page. */
export async function fill(bed: TestBed): Promise<void> {
  const { primary } = await settled(bed);
  const inserts = Array.from(
    { length: ROWS / BATCH },
    (_, batch) => `INSERT INTO holdfast.ballast WITH RECURSIVE n (i) AS
      (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < ${BATCH - 1})
      SELECT ${batch * BATCH} + i, 0, REPEAT('x', 3600) FROM n`,
  );
  const create = 'CREATE TABLE holdfast.ballast (id INT PRIMARY KEY, n INT, a VARBINARY(3600))';
  await bed.sql(primary, create, ...inserts);
}

async function untilApplied(bed: TestBed, primary: string, replica: string): Promise<void> {
  const sum = 'SELECT SUM(n) FROM holdfast.ballast WHERE id IN (0, 59960)';
  const expected = await bed.sql(primary, sum);
  const wait = { what: `The rows on ${replica}`, timeoutMs: 120_000, everyMs: 500 };
  await until(wait, async () => (await bed.sql(replica, sum)) === expected || null);
}

/** Leaves 1,500 dirty pages on a replica, and slows their writes. No two are adjacent. */
async function makeDirty(bed: TestBed): Promise<{ replica: string; end: () => Promise<void> }> {
  const { primary, replica } = await settled(bed);
  await untilApplied(bed, primary, replica);
  await bed.sql(replica, 'FLUSH LOCAL TABLES holdfast.ballast FOR EXPORT', 'UNLOCK TABLES');
  const rule = { operations: ['write'], files: ['tables'], delayMs: 1000 } as const;
  const end = await bed.slowDown({ ...rule, member: replica });
  await bed.sql(primary, 'UPDATE holdfast.ballast SET n = n + 1 WHERE id % 40 = 0');
  await untilApplied(bed, primary, replica);
  return { replica, end };
}

/**
 * Waits until the status shows progress, and checks that the megabytes in it grow for `slowMs`.
 * @param midway runs after the first of three periods
 */
async function assertProgress(
  t: TestContext,
  bed: TestBed,
  pattern: string,
  midway?: () => Promise<void>,
): Promise<void> {
  const read = (): Promise<number> =>
    until({ what: `"${pattern}" in the status`, timeoutMs: 90_000, everyMs: 1000 }, async () => {
      const lines = statusLines(await bed.status(), { events: 0, members: 'shown' });
      const text = stripVTControlCharacters(lines.join('\n'));
      const [line = '', megabytes] = new RegExp(`${pattern}: ([\\d.]+).*`).exec(text) ?? [];
      if (megabytes === undefined) throw new Error(text);
      t.diagnostic(line);
      return Number(megabytes);
    });
  let before = await read();
  for (const period of [1, 2, 3]) {
    await Promise.all([sleep(bed.slowMs / 3), period === 2 && midway?.()]);
    const now = await read();
    assert.ok(now > before, `${now} MB after ${before} MB`);
    before = now;
  }
}

/** Ends a delay even if the check fails, so that the next case can run. */
async function endAfter(check: Promise<void>, end: () => Promise<void>): Promise<void> {
  try {
    await check;
  } finally {
    await end();
  }
}

async function assertSameRows(bed: TestBed): Promise<void> {
  const { primary, replica } = await settled(bed);
  const totals = 'SELECT COUNT(*), SUM(n) FROM holdfast.ballast';
  assert.equal(await bed.sql(replica, totals), await bed.sql(primary, totals));
}

async function shutdown(t: TestContext, bed: TestBed): Promise<void> {
  const { replica, end } = await makeDirty(bed);
  const [log] = await Promise.all([
    bed.restart(replica),
    endAfter(assertProgress(t, bed, `${replica} is shutting down`), end),
  ]);
  assert.match(log, /Received SHUTDOWN[^]*Shutdown complete/);
  await assertSameRows(bed);
}

async function recovery(t: TestContext, bed: TestBed): Promise<void> {
  const { replica, end: endWrites } = await makeDirty(bed);
  const rule = { operations: ['read'], files: ['tables'], delayMs: 700 } as const;
  const end = await bed.slowDown({ ...rule, member: replica });
  await bed.kill(replica);
  await endWrites();
  await endAfter(assertProgress(t, bed, `${replica} is starting or recovering`), end);
  await assertSameRows(bed);
  const uptime = `SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Uptime'`;
  const seconds = Number(await bed.sql(replica, uptime));
  assert.ok(seconds >= bed.slowMs / 1000, `the mysqld that finished is only ${seconds} s old`);
}

async function reseed(t: TestContext, bed: TestBed): Promise<void> {
  const { replica } = await settled(bed);
  const limit = (mebibytes: number): Promise<string> =>
    bed.sql(
      replica,
      `SET GLOBAL clone_max_data_bandwidth = ${mebibytes}, clone_max_concurrency = 1`,
    );
  await limit(1);
  // The limit applies only after 100 ms, in which a fast disk would copy most of the table.
  const rule = { operations: ['write'], files: ['tables'], delayMs: 20 } as const;
  const end = await bed.slowDown({ ...rule, member: replica });
  await bed.holdfast('data', 'discard', replica, '--yes');
  await assertProgress(t, bed, `${replica}: cloning from mysql-\\d`, bed.restartOperators);
  await Promise.all([limit(0), end()]);
  await assertSameRows(bed);
  const lastClone = `SELECT TIMESTAMPDIFF(SECOND, BEGIN_TIME, END_TIME)
    FROM performance_schema.clone_status WHERE STATE = 'Completed'`;
  const seconds = Number(await bed.sql(replica, lastClone));
  assert.ok(seconds >= bed.slowMs / 1000, `the CLONE that finished took only ${seconds} s`);
}

/** The cases by their test names. Each needs {@link fill}. */
export const CASES: Readonly<Record<string, (t: TestContext, bed: TestBed) => Promise<void>>> = {
  'a slow shutdown finishes once, and the status shows its progress': shutdown,
  'a slow crash recovery finishes once, and the status shows its progress': recovery,
  'a slow re-seed finishes once, through a restart of the operators, and the status shows its progress':
    reseed,
};
