import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { DATABASE } from '../../common/names.ts';
import { startCli, stdoutOf } from '../../drills/harness/cli.ts';
import { connectAsRoot } from '../../drills/harness/stack.ts';
import { startLoad } from '../../service/testing/load.ts';
import { MANY_TAGS } from '../../testing/fixtures/gtids.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { value } from '../../testing/harness/replication.ts';
import { TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';

/*
 * Tests an installation with 25,000 GTID tags. The CLI starts it, so the production heap limits
 * apply.
 */

const BACKUPS = { BACKUP_REPOSITORY: join(temporaryDirectory('holdfast-tags-'), 'backups') };
const stack = await TestStack.create();

const primary = async (): Promise<string> => (await stack.healthy()).operator?.primary ?? '';

async function asRoot<T>(member: string, work: (root: Connection) => Promise<T>): Promise<T> {
  using root = await connectAsRoot(stack.dataDir, member, { multipleStatements: true });
  await root.query(`USE ${DATABASE}`);
  return await work(root);
}

/**
 * Commits one transaction for each tag. Several sessions run at once, to benefit from group commit.
 */
async function addTags(member: string): Promise<void> {
  const left = [...MANY_TAGS];
  const commitRest = async (root: Connection): Promise<void> => {
    const uuid = await value<string>(root, 'SELECT @@server_uuid');
    const commit = (tag: string): string => `SET gtid_next = '${uuid}:${tag}:1'; BEGIN; COMMIT`;
    while (left.length > 0) await root.query(left.splice(0, 100).map(commit).join(';'));
  };
  await Promise.all(Array.from({ length: 16 }, () => asRoot(member, commitRest)));
}

async function failOver(): Promise<void> {
  const old = await primary();
  stack.signal(old, 'SIGKILL');
  await stack.until('another primary', ({ operator }) => (operator?.primary ?? old) !== old);
  await stack.healthy();
}

/** Gives a replica an errant transaction, and waits until it is re-seeded. */
async function reseed(): Promise<void> {
  const replica = (await primary()) === 'mysql-2' ? 'mysql-1' : 'mysql-2';
  const uuid = await asRoot(replica, async (root) => {
    await root.query(`SET gtid_next = '${crypto.randomUUID()}:1'; BEGIN; COMMIT`);
    return value<string>(root, 'SELECT @@server_uuid');
  });
  await stack.until(
    'the re-seed',
    ({ operator }) =>
      (operator?.members.find(({ name }) => name === replica)?.serverUuid ?? uuid) !== uuid,
  );
  await stack.healthy();
}

/**
 * Asserts that no process has restarted, except for the members, which the test kills and re-seeds.
 */
async function assertNoRestarts(of = stack): Promise<void> {
  const { processes } = await of.healthy();
  const restarted = processes.filter(({ kind, restarts }) => kind !== 'mysql' && restarts > 0);
  assert.deepEqual(restarted, []);
}

/**
 * Restores and starts a new installation.
 * @returns the `address` values of its rows
 */
async function restored(t: TestContext, ...target: readonly string[]): Promise<Set<string>> {
  const copy = await TestStack.create();
  t.after(copy.discard);
  await stdoutOf(
    startCli(['restore', '--data', copy.dataDir, '--of', stack.dataDir, ...target], BACKUPS),
  );
  await copy.start();
  await copy.healthy();
  const query = (sql: string): Promise<string> => copy.output('mysql', '-N', '-e', sql);
  const tags = new Set((await query('SELECT @@global.gtid_executed')).split(':'));
  assert.equal(MANY_TAGS.filter((tag) => tags.has(tag)).length, 25_000);
  const addresses = await query(`SELECT address FROM ${DATABASE}.property`);
  await assertNoRestarts(copy);
  await copy.stop();
  return new Set(addresses.split('\n'));
}

const LIMIT = { timeout: 900_000 };

slowTest('failover, backup and restore work with 25,000 GTID tags', LIMIT, async (t) => {
  t.after(stack.discard);
  const written = new Set<string>();
  async function underLoad(what: string, work: () => Promise<unknown>): Promise<void> {
    const size = { writers: 2, readers: 2, pauseMs: 100 };
    const end = startLoad([stack.url], size);
    try {
      await work();
    } finally {
      await end();
    }
    const { acknowledged, failures, slowestWrite } = await end();
    t.diagnostic(`${what}: ${acknowledged.length} writes, at most ${Math.round(slowestWrite)} ms`);
    assert.deepEqual(failures, [], what);
    assert.notEqual(acknowledged.length, 0);
    for (const address of acknowledged) written.add(address);
  }

  await stack.start();
  await addTags(await primary());
  await assertNoRestarts();
  await stack.stop();

  Object.assign(stack.env, BACKUPS);
  await stack.start();
  await stack.healthy();
  await underLoad('full backup', async () => {
    await stack.until('a verified backup', ({ backup }) => typeof backup?.provenAt === 'string');
  });
  await underLoad('failover', failOver);
  await underLoad('switchover', () => stack.output('switchover').then(primary));
  await underLoad('re-seed', reseed);
  assert.ok((await stack.output('status')).length < 20_000);

  const beforeLate = new Date().toISOString();
  await sleep(10);
  const insert = `SET gtid_next = 'AUTOMATIC:${MANY_TAGS[17]}';
    INSERT INTO property (address) VALUES ('late')`;
  await asRoot(await primary(), (root) => root.query(insert));
  const afterLate = new Date().toISOString();
  await stack.until('the upload', ({ backup }) => (backup?.restorableUntil ?? '') > afterLate);
  await assertNoRestarts();
  await stack.stop();

  const missingIn = (found: Set<string>): string[] => [...written].filter((one) => !found.has(one));
  const earlier = await restored(t, '--at', beforeLate);
  assert.deepEqual([missingIn(earlier), earlier.has('late')], [[], false]);
  const newest = await restored(t);
  assert.deepEqual([missingIn(newest), newest.has('late')], [[], true]);
});
