import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { after, test } from 'node:test';
import { programPath } from '../../common/paths.ts';
import { makeAuthority } from '../../common/security/certificate.ts';
import { Child } from '../../drills/gateway/child.ts';
import { freePorts } from '../../drills/harness/ports.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { renew, tls } from '../harness/certificate.ts';
import { startPlainServer } from '../harness/stock-server.ts';
import { startStack, TestBed } from './fixtures/test-bed.ts';

await renew('localhost');
const [stack, source] = await Promise.all([
  startStack(2),
  startPlainServer({ options: [`--ssl-cert=${tls.certificate}`, `--ssl-key=${tls.key}`] }),
]);
after(source[Symbol.asyncDispose]);
const bed = await TestBed.create(stack, source, 'shop');
await bed.grant();

function fileWith(name: string, text: string): string {
  writeFileSync(join(source.directory, name), text);
  return join(source.directory, name);
}

const WRONG_PASSWORD = ['--password-file', fileWith('wrong', `not ${bed.password}`)];

/** Lists all files that contain the password, including logs, binary logs and tablespaces. */
function filesWithPassword(): readonly string[] {
  const options = { input: bed.password, encoding: 'utf8' } as const;
  const { stdout } = spawnSync('grep', ['-rlFf', '-', stack.dataDir], options);
  return (stdout.match(/.+/g) ?? []).map((path) => relative(stack.dataDir, path));
}

const OBJECTS = `SELECT schema_name FROM information_schema.schemata
  UNION ALL SELECT user FROM mysql.user ORDER BY 1`;

const state = async () =>
  [
    await source.sql('SELECT @@global.gtid_executed'),
    await stack.query(OBJECTS),
    await stack.shard(1).query(OBJECTS),
    filesWithPassword().map((path) => readFileSync(join(stack.dataDir, path), 'utf8')),
  ] as const;

/**
 * Asserts that the command fails, and leaves the source, the cluster and the stored source
 * credentials unchanged.
 */
async function assertRefused(reason: RegExp, ...args: readonly string[]): Promise<void> {
  const before = await state();
  const { code, stdout, stderr } = await bed.command(...args).ended;
  assert.equal(code, 1, stdout + stderr);
  assert.match(stderr, reason);
  assert.match(stderr, /^Error code: MIGRATION_(REFUSED|BROKEN)$/m);
  assert.ok(!(stdout + stderr).includes(bed.password));
  assert.deepEqual(await state(), before);
}

test('refuses to migrate with a wrong password for the source', () =>
  assertRefused(/Access denied/, 'start', bed.url, ...WRONG_PASSWORD));

test('refuses a source that is down or frozen', async (t) => {
  const [port] = await freePorts(1);
  await assertRefused(/ECONNREFUSED/, 'start', `mover@127.0.0.1:${port}/shop`);
  t.after(() => source.process.kill('SIGCONT'));
  await source.process.kill('SIGSTOP');
  assert.match((await bed.command('start').ended).stderr, /MIGRATION_REFUSED/);
});

test('refuses a source whose certificate is from another CA or for another host', async () => {
  const named = bed.url.replace('127.0.0.1', 'localhost');
  const other = fileWith('other.crt', (await makeAuthority()).certificate);
  await assertRefused(/certificate/, 'start', named, '--ca-file', other);
  await assertRefused(/certificate/, 'start', bed.url, '--ca-file', tls.ca);
});

test('refuses to migrate a database whose name already exists on any shard', async () => {
  for (const shard of [stack, stack.shard(1)]) {
    await shard.query('CREATE DATABASE shop');
    await assertRefused(/shop.* exists/, 'start');
    await shard.query('DROP DATABASE shop');
  }
});

test('refuses a cutover without prompting when there is no migration', () =>
  assertRefused(/no migration/i, 'cutover'));

test(
  "migrate check prompts for the source's password, and does not echo the input",
  { skip: process.platform !== 'linux' && 'needs Linux' },
  async () => {
    const words = [process.execPath, programPath('cli/main.ts'), '--data', stack.dataDir];
    const command = `'${words.join("' '")}' migrate check ${bed.url}`;
    await using terminal = new Child({ argv: ['script', '-qec', command, '/dev/null'] });
    let screen = '';
    terminal.process.stdout.on('data', (text) => (screen += text));
    await waitFor('the prompt', () => screen.includes('Password of move_shop@127.0.0.1: '), 60_000);
    terminal.process.stdin.write(`${bed.password}x\u007F\r`);
    await terminal.ended;
    assert.equal(terminal.process.exitCode, 0, screen);
    assert.ok(!screen.includes(bed.password));
  },
);

test(
  "a running migration rejects unsafe migrate commands, and does not expose the source's password",
  { timeout: 600_000 },
  async (t) => {
    await bed.migrate('start');

    await t.test(
      "keeps the running migration's source credentials when a second migrate start is refused",
      async () => {
        const other = await TestBed.create(stack, source, 'blog');
        await assertRefused(
          /migration/,
          'start',
          other.url,
          '--password-file',
          fileWith('blog', other.password),
        );
        await assertRefused(/Access denied/, 'start', bed.url, ...WRONG_PASSWORD);
      },
    );

    await t.test(
      "stores the source's password in only one file, and never shows the password in a command line or the status",
      async () => {
        assert.deepEqual(filesWithPassword(), ['migration.json']);
        const status = await stack.status();
        const pids = status.processes.map(({ pid }) => pid).join();
        const { stdout } = spawnSync('ps', ['-ww', '-o', 'args', '-p', pids], { encoding: 'utf8' });
        assert.match(stdout, /follower/);
        assert.ok(!(stdout + JSON.stringify(status)).includes(bed.password));
      },
    );

    await t.test('refuses migrate back and migrate finish before the cutover', async () => {
      for (const step of ['back', 'finish']) await assertRefused(/^Cannot/, step, '--yes');
    });

    await t.test('refuses a cutover while a replica in --replicas is unreachable', async () => {
      const address = `127.0.0.1:${(await freePorts(1))[0]}`;
      await assertRefused(
        /Cannot log in.*ECONNREFUSED.*add --ignore-other-replicas/s,
        'cutover',
        '--yes',
        '--replicas',
        address,
      );
    });

    await t.test(
      'the migration stops replicating when the source has purged binary logs that it needs',
      async () => {
        await source.sql('ALTER USER move_shop ACCOUNT LOCK');
        await source.process.kill('SIGKILL');
        await source.start();
        await source.sql('UPDATE shop.counter SET n = 1; FLUSH BINARY LOGS');
        const [log] = await source.sql<{ File: string }>('SHOW BINARY LOG STATUS');
        await source.sql(
          `PURGE BINARY LOGS TO '${log?.File}'; ALTER USER move_shop ACCOUNT UNLOCK`,
        );
        await stack.until('the follower to stop', ({ migration }) => Boolean(migration?.broken));
        assert.match(await bed.migrate('status'), /purged/);
        await assertRefused(/purged.*migrate cancel, and start again\.$/m, 'cutover', '--yes');
      },
    );

    await t.test('migrate cancel leaves the source unchanged', async () => {
      const [before] = await state();
      await bed.migrate('cancel', '--yes');
      const [now, objects, , logins] = await state();
      assert.deepEqual([now, logins], [before, []]);
      assert.doesNotMatch(objects.join(), /shop|follower/);
    });
  },
);

test('after several refused attempts, a migration into shard 1 with verified TLS still succeeds', async () => {
  await source.sql('ALTER USER move_shop REQUIRE SSL; UPDATE shop.counter SET n = 0');
  await using writers = bed.startWriters();
  const start = ['start', bed.url.replace('127.0.0.1', 'localhost'), '--ca-file', tls.ca];
  await bed.migrate(...start, '--shard', '1');
  await bed.migrate(...start.slice(0, 2));
  assert.match(readFileSync(join(stack.dataDir, 'migration.json'), 'utf8'), /BEGIN CERTIFICATE/);
  await bed.migrate('cutover', '--yes');
  await writers.untilAccepted('cluster');
  await bed.migrate('finish', '--yes');
  using root = await stack.shard(1).connect();
  await root.query('USE shop');
  await writers.assertKept(root);
  assert.deepEqual(filesWithPassword(), []);
});
