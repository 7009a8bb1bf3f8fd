import assert from 'node:assert/strict';
import { join } from 'node:path';
import { runCli } from '../../drills/harness/cli.ts';
import { SLOW, waitFor } from '../../drills/harness/wait.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { ask } from '../harness/nginx.ts';
import { NEEDS_MOUNT, SmallVolume } from '../harness/small-volume.ts';
import { TestStack } from '../harness/test-stack.ts';
import { slowTest } from '../tiers.ts';

const MB = 1e6;
/** Logs 5 MB that restic can neither compress nor deduplicate, and leaves no data behind. */
const CHURN = [
  `INSERT INTO shop.item (body) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)
    SELECT RANDOM_BYTES(1000) FROM n, (VALUES ROW(1), ROW(2), ROW(3), ROW(4), ROW(5)) AS five`,
  'TRUNCATE shop.item',
];

slowTest(
  "a stack survives full volumes for nginx's cache and for the backup repository",
  { skip: NEEDS_MOUNT, timeout: 900_000 },
  async (t) => {
    using disk = new SmallVolume(temporaryDirectory('holdfast-repository-'), 60 * MB);
    const env = { BACKUP_REPOSITORY: join(disk.directory, 'backups'), BACKUP_UPLOAD_SECONDS: '1' };
    const stack = await TestStack.create({ env });
    await using _stack = { [Symbol.asyncDispose]: stack.kill };
    await stack.start();
    const doctor = () => runCli(['doctor', '--data', stack.dataDir], stack.env);

    await t.test('reads succeed, and doctor and events name the full cache', async () => {
      const cache = join(pathsIn(stack.dataDir).process('nginx-0'), 'cache');
      const cause = `serves without its cache, because the volume of ${cache} is nearly full`;
      const isNamed = async () => (await stack.processNamed('nginx-0')).problem?.includes(cause);
      using volume = new SmallVolume(cache, 4 * MB);
      {
        using _full = volume.fill();
        await waitFor('the problem', async () => (await isNamed()) === true, SLOW);
        for (let count = 0; count < 40; count += 1)
          assert.equal((await ask(stack.config.httpPort)).status, 200);
        const { code, stdout } = await doctor();
        assert.deepEqual([code, stdout.includes(cause)], [1, true], stdout);
        assert.ok((await stack.output('events')).includes(cause));
      }
      await waitFor('the recovery', async () => (await isNamed()) !== true, SLOW);
    });

    await t.test('a repository that binlogs fill warns, and makes room by itself', async () => {
      await stack.query('CREATE DATABASE shop');
      await stack.query('CREATE TABLE shop.item (id SERIAL PRIMARY KEY, body BLOB)');
      await stack.until('a full backup', ({ backup }) => typeof backup?.provenAt === 'string');
      const codes = new Set<string>();
      const untilUploaded = async (): Promise<void> => {
        const now = new Date().toISOString();
        let last: unknown;
        const isUploaded = async (): Promise<boolean> => {
          await stack.query('DROP TABLE IF EXISTS shop.absent');
          const { backup } = await stack.status();
          last = backup;
          for (const { code } of backup?.events ?? []) codes.add(code);
          // The early full backup needs time, which a real volume gives it.
          return (backup?.restorableUntil ?? '') > now && backup?.work === null;
        };
        await waitFor('the upload', isUploaded, {
          timeoutMs: 150_000,
          everyMs: 1000,
          why: () => JSON.stringify(last),
        });
      };
      for (let round = 0; round < 11; round += 1) {
        for (const sql of CHURN) await stack.query(sql);
        for (const member of ['mysql-0', 'mysql-1', 'mysql-2'])
          await stack.query('FLUSH LOCAL BINARY LOGS', member);
        await untilUploaded();
      }
      t.diagnostic([...codes].join());
      const events = await stack.output('events');
      t.diagnostic(events.match(/^.*(volume of).*$/gm)?.join('\n') ?? '');
      assert.match(events, /MB free \(backups \d+ MB, reserve \d+ MB, other files/);
      assert.match(events, /are deleted early, .* still restorable: 20/);
      assert.deepEqual((await stack.status()).backup?.gaps, []);
    });
  },
);
