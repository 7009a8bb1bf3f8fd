import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { DATABASE } from '../../../common/names.ts';
import { fetchJson } from '../../../common/system/http.ts';
import { signalGroup } from '../../../common/system/processes.ts';
import { asEnvironment, freeConfig, startCli, stdoutOf } from '../../../drills/harness/cli.ts';
import { killStack, connectAsRoot } from '../../../drills/harness/stack.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { portsFrom } from '../../../platform/local/stack/layout.ts';
import type { StackStatus } from '../../../platform/status/view.ts';
import { startLoad } from '../../../service/testing/load.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { startUntilReady } from '../../../testing/harness/test-stack.ts';
import { queryRestored } from '../../../testing/releases/release.ts';
import { startS3 } from '../testing/s3.ts';

/* An end-to-end test of backup and restore through the CLI. */

type Environment = Readonly<Record<string, string>>;

const directory = temporaryDirectory('holdfast-restore-');
/** The data directories of the original stack and of the two restores. */
const old = join(directory, 'old');
const before = join(directory, 'before');
const newest = join(directory, 'newest');
const config = await freeConfig();
const status = async (): Promise<StackStatus> =>
  (await fetchJson(portsFrom(config.basePort).supervisor, '/status', 5000)) as StackStatus;

/** Runs `work` under write load, and returns the acknowledged writes. */
async function writtenWhile(work: () => Promise<unknown>): Promise<readonly string[]> {
  const url = `http://127.0.0.1:${config.httpPort}`;
  // Keep the load light: taking and verifying full backups needs the CPU at the same time.
  const end = startLoad([url], { writers: 4, readers: 0, pauseMs: 100 });
  try {
    await work();
  } finally {
    await end();
  }
  return (await end()).acknowledged;
}

const waitForVerifiedBackup = (): Promise<void> =>
  waitFor(
    'a proven copy',
    async () => {
      const { backup } = await status();
      if (typeof backup?.provenAt === 'string') return true;
      throw new Error(JSON.stringify(backup));
    },
    100_000,
    200,
  );

/** Kills the primary, and waits until another one has taken over. */
async function killPrimary(): Promise<void> {
  const { operator, processes } = await status();
  const old = operator?.primary ?? '';
  signalGroup(processes.find(({ name }) => name === old)?.pid ?? 0, 'SIGKILL');
  await waitFor(
    `another primary than ${old}`,
    async () => {
      const { primary = null } = (await status()).operator ?? {};
      return primary !== null && primary !== old;
    },
    40_000,
    100,
  );
}

/** Runs statements on the primary of the old stack, and commits them with tagged GTIDs. */
async function tagged(tag: string, sql: string): Promise<void> {
  const primary = (await status()).operator?.primary ?? '';
  using root = await connectAsRoot(old, primary, { multipleStatements: true });
  await root.query(`USE ${DATABASE}; SET gtid_next = 'AUTOMATIC:${tag}'; ${sql}`);
}

const insert = (address: string): string => `INSERT INTO property (address) VALUES ('${address}')`;

const taggedIn = (addresses: ReadonlySet<string>): readonly string[] =>
  [...addresses].filter((address) => address.startsWith('tagged')).toSorted();

test(
  'a backup restores the written rows after a user error, and after the loss of the whole installation',
  { timeout: 170_000 },
  async (t) => {
    const { port, server } = await startS3();
    t.after(() => server.close().closeAllConnections());
    const place = {
      BACKUP_REPOSITORY: `s3:http://127.0.0.1:${port}/bucket/backups`,
      AWS_ACCESS_KEY_ID: 'a',
      AWS_SECRET_ACCESS_KEY: 'b',
      BACKUP_UPLOAD_SECONDS: '5',
    };
    const env = { ...asEnvironment(config), ...place };
    const holdfast = (args: readonly string[], more: Environment = {}): Promise<string> =>
      stdoutOf(startCli(args, { ...env, ...more }));

    const from = new Date().toISOString();
    await startUntilReady(['--data', old], env, /STORE THE BACKUP PASSWORD/);
    const secrets = readFileSync(join(old, 'secrets.json'), 'utf8');
    const { backup: BACKUP_PASSWORD } = JSON.parse(secrets) as { readonly backup: string };
    t.after(() => killStack(old));
    const early = await writtenWhile(async () => {
      await tagged('g_0', insert('tagged 1'));
      await waitForVerifiedBackup();
      await tagged('g_1', insert('tagged 2'));
      await holdfast(['switchover', '--data', old]);
      await killPrimary();
    });
    await tagged('g_0', `${insert('tagged 3')}; TRUNCATE TABLE property; ${insert('tagged 4')}`);
    const late = await writtenWhile(() => sleep(1000));
    await writtenWhile(async () => {
      const now = new Date().toISOString();
      const isArchived = async () => ((await status()).backup?.restorableUntil ?? '') > now;
      await waitFor('the upload of the late writes', isArchived, 40_000, 200);
      await killStack(old);
    });
    rmSync(old, { recursive: true, force: true });
    assert.ok(early.length > 100 && late.length > 10);

    const found = await holdfast(['backup', 'changes', '--from', from], { BACKUP_PASSWORD });
    const [, mistake = ''] = /(\S+:g_0:\d+) {2}TRUNCATE TABLE property/.exec(found) ?? [];
    const restore = (data: string, ...target: readonly string[]): Promise<string> =>
      holdfast(['restore', '--data', data, '--of', old, ...target], { BACKUP_PASSWORD });
    const sql = `SELECT address FROM ${DATABASE}.property`;

    assert.match(
      await restore(before, '--before', mistake),
      /first excluded statement: TRUNCATE TABLE/,
    );
    await startUntilReady(['--data', before], asEnvironment(config));
    t.after(() => killStack(before));
    const rows = await holdfast(['mysql', '--data', before, '-N', '-e', sql]);
    await killStack(before);
    const there = new Set(rows.trim().split('\n'));
    assert.deepEqual(taggedIn(there), ['tagged 1', 'tagged 2', 'tagged 3']);
    for (const address of early) assert.ok(there.has(address), `${address} is lost`);
    for (const address of late) assert.ok(!there.has(address), `${address} follows the target`);

    await restore(newest, '--at', 'now');
    const restored = await queryRestored(newest, sql, t.signal);
    const last = new Set(restored.map(({ address }) => String(address)));
    assert.deepEqual(taggedIn(last), ['tagged 4']);
    for (const address of late) assert.ok(last.has(address), `${address} is lost`);
    for (const address of early) assert.ok(!last.has(address), `${address} survived the TRUNCATE`);
  },
);
