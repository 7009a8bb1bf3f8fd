import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { API_PATH } from '../../../common/names.ts';
import type { Range } from '../../../data/backup/repository/catalog.ts';
import {
  asEnvironment,
  runCli,
  startCli,
  stdoutOf,
  freeConfig,
} from '../../../drills/harness/cli.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { ask } from '../../../service/testing/http.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { startUntilReady } from '../../../testing/harness/test-stack.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { storedShards } from '../shards/paths.ts';
import { storedSecrets } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';

type Environment = Readonly<Record<string, string>>;

interface Write {
  readonly address: string;
  readonly startedAt: number;
  /** When the API acknowledged the write, or Infinity if it failed. */
  readonly acknowledgedAt: number;
}

const holdfast = (args: readonly string[], env: Environment) => stdoutOf(startCli(args, env));

/** Starts a local stack, runs `work`, and stops the stack. */
async function withStack<T>(
  t: TestContext,
  data: string,
  env: Environment,
  work: () => Promise<T>,
): Promise<T> {
  const { child, ended } = await startUntilReady(['--data', data], env);
  t.signal.addEventListener('abort', () => child.kill('SIGTERM'));
  try {
    return await work();
  } finally {
    child.kill('SIGTERM');
    await ended;
  }
}

/** Writes from two clients, and returns a timestamp in the middle of those writes. */
async function momentAmidWrites(url: string, writes: Write[]): Promise<number> {
  const first = writes.length;
  const client = async (): Promise<void> => {
    for (let count = 0; count < 30; count += 1) {
      const address = randomUUID();
      const startedAt = Date.now();
      const { status } = await ask(url, API_PATH, { method: 'POST', body: { address } });
      // Adds 1 ms to the acknowledgment time, because Date.now() rounds down and could precede the
      // commit's microsecond timestamp.
      writes.push({
        address,
        startedAt,
        acknowledgedAt: status === 201 ? Date.now() + 1 : Infinity,
      });
      await sleep(10);
    }
  };
  await Promise.all([client(), client()]);
  return writes[first + 40]?.startedAt ?? assert.fail('too few writes');
}

/** Waits until all shards can be restored to the current time. */
async function archived(data: string, env: Environment, shards: number): Promise<void> {
  const now = Date.now();
  const isCovered = async (): Promise<boolean> => {
    const { code, stdout } = await runCli(['backup', 'list', '--json', '--data', data], env);
    const listed = JSON.parse(code === 0 ? stdout : '[]') as { readonly ranges: Range[] }[];
    return listed.filter(({ ranges }) => ranges.some(({ to }) => to >= now)).length === shards;
  };
  await waitFor(`the backups of ${shards} shards`, isCovered, 120_000, 2000);
}

/**
 * Compares the rows that the API lists with the recorded writes. Returns the shards that have rows.
 */
async function checkRows(url: string, writes: readonly Write[], at: number): Promise<number[]> {
  const rows: { readonly id: number; readonly address: string }[] = [];
  for (const start of [0, 100]) {
    const { status, body } = await ask(url, `${API_PATH}?limit=100&start=${start}`);
    assert.equal(status, 200, body);
    rows.push(...(JSON.parse(body) as typeof rows));
  }
  const there = new Set(rows.map(({ address }) => address));
  const earlier = writes.filter(({ acknowledgedAt }) => acknowledgedAt <= at);
  const later = writes.filter(({ startedAt }) => startedAt > at);
  assert.ok(earlier.length > 20 && later.length > 10);
  for (const { address } of earlier) assert.ok(there.has(address), `${address} is lost`);
  for (const { address } of later) assert.ok(!there.has(address), `${address} follows the target`);
  return [...new Set(rows.map(({ id }) => Math.floor(id / 2 ** 44)))].toSorted((a, b) => a - b);
}

slowTest(
  'restores all shards to the same point in time, and refuses if a required shard is missing',
  { timeout: 900_000 },
  async (t) => {
    const directory = temporaryDirectory('holdfast-');
    const old = join(directory, 'old');
    const data = join(directory, 'new');
    const repository = join(directory, 'backups');
    const outdated = temporaryDirectory('holdfast-');
    const config = await freeConfig(3);
    const url = `http://127.0.0.1:${config.httpPort}`;
    const plain = asEnvironment(config);
    const backedUp = { ...plain, BACKUP_REPOSITORY: repository };
    const writes: Write[] = [];

    const { before, after } = await withStack(t, old, backedUp, async () => {
      await archived(old, backedUp, 1);
      const one = await momentAmidWrites(url, writes);
      cpSync(repository, outdated, { recursive: true });
      await holdfast(['scale', 'shards=3', '--data', old], backedUp);
      const three = await momentAmidWrites(url, writes);
      await archived(old, backedUp, 3);
      return { before: one, after: three };
    });
    const BACKUP_PASSWORD = storedSecrets(pathsIn(old).secrets)['backup'] ?? '';
    rmSync(old, { recursive: true });
    const env = { ...backedUp, BACKUP_PASSWORD };
    const restore = ['restore', '--data', data, '--of', old];
    const at = (moment: number): string[] => [...restore, '--at', new Date(moment).toISOString()];
    const listed = await holdfast(['backup', 'list', '--data', old], env);
    assert.deepEqual(listed.match(/^Shard \d+$/gm), ['Shard 0', 'Shard 1', 'Shard 2']);

    await holdfast(at(after), env);
    assert.equal(storedSecrets(pathsIn(join(data, 'shard-2')).secrets)['backup'], BACKUP_PASSWORD);
    assert.deepEqual(
      await withStack(t, data, plain, () => checkRows(url, writes, after)),
      [0, 1, 2],
    );
    rmSync(data, { recursive: true });

    // In the `outdated` repository, shard 0 was last backed up before shards 1 and 2 were added.
    // The restore must still find all three shards.
    cpSync(join(repository, 'shard-1'), join(outdated, 'shard-1'), { recursive: true });
    cpSync(join(repository, 'shard-2'), join(outdated, 'shard-2'), { recursive: true });
    await holdfast(restore, { ...env, BACKUP_REPOSITORY: outdated });
    assert.equal(storedShards(data), 3);
    rmSync(data, { recursive: true });

    renameSync(join(repository, 'shard-2'), join(repository, 'lost'));
    const { code, stderr } = await runCli(restore, env);
    assert.equal(code, 1);
    assert.match(stderr, /shard 2 is required.*no backup repository.*before shard 2 was added/s);
    assert.deepEqual(readdirSync(directory), ['backups']);

    await holdfast(at(before), env);
    assert.equal(storedShards(data), 1);
    assert.deepEqual(await withStack(t, data, plain, () => checkRows(url, writes, before)), [0]);
  },
);
