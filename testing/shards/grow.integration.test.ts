import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../common/async/wait.ts';
import { signalProcess } from '../../common/system/processes.ts';
import { untilPrinted } from '../../drills/harness/cli.ts';
import { SLOW } from '../../drills/harness/wait.ts';
import { leftoversOn, requireStatus } from '../../platform/local/commands/running.ts';
import { shardDirectory } from '../../platform/local/shards/paths.ts';
import { storedSecrets } from '../../platform/local/stack/data-directory.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { TestStack } from '../harness/test-stack.ts';
import { slowTest } from '../tiers.ts';
import { RepeatingClients } from './clients.ts';

const IDS_PER_SHARD = 2 ** 44;

slowTest(
  'shards are added under load, and fail over independently',
  { timeout: 900_000 },
  async (t) => {
    const stack = await TestStack.create({ maxShards: 3 });
    const { dataDir: data, run, output: holdfast } = stack;
    const clients = new RepeatingClients(stack.url);
    t.after(() => clients.stop());
    t.after(stack.discard);
    const start = async () => {
      const running = stack.holdfast('start');
      await untilPrinted(running, /Dashboard: /);
      return running;
    };
    const primaryOf = async (shard: number) => {
      const { processes } = await requireStatus(shardDirectory(data, shard));
      const pid = processes.find(({ kind, role }) => kind === 'mysql' && role === 'primary')?.pid;
      assert.ok(typeof pid === 'number', `shard ${shard} has no primary`);
      return pid;
    };
    const untilHealthy = () =>
      until({ ...SLOW, what: 'Healthy shards' }, async () => {
        const { shards = [] } = await requireStatus(data);
        return shards.every((one) => one.situation === 'healthy' && one.problems.length === 0);
      });
    const untilWritten = async (...shards: number[]) => {
      const before = clients.ids.size;
      await until({ ...SLOW, what: `Writes to the shards ${shards.join()}` }, () => {
        const written = [...clients.ids.values()].slice(before);
        const counts = Map.groupBy(written, (id) => Math.floor(id / IDS_PER_SHARD));
        return (
          clients.failures.length > 0 || shards.every((one) => (counts.get(one)?.length ?? 0) >= 10)
        );
      });
      assert.deepEqual(clients.failures, []);
    };
    const checkTables = async () => {
      const rows: string[] = [];
      for (const shard of [0, 1, 2]) {
        const sql = "SELECT CONCAT(address, ' ', id) FROM holdfast.property";
        const own = (await holdfast('--shard', `${shard}`, 'mysql', '-NBe', sql))
          .trim()
          .split('\n');
        for (const row of own)
          assert.equal(Math.floor(Number(row.split(' ')[1]) / IDS_PER_SHARD), shard);
        rows.push(...own);
      }
      assert.deepEqual(clients.failures, []);
      assert.deepEqual(rows.sort(), [...clients.ids].map((entry) => entry.join(' ')).sort());
    };

    await start();
    assert.equal((await requireStatus(data)).shards, undefined);
    clients.start(4);
    await untilWritten(0);

    // Kill the scale command midway. Running it again must finish adding the shard.
    const killed = stack.holdfast('scale', 'shards=2');
    await untilPrinted(killed, /starting shard 1/);
    killed.child.kill('SIGKILL');
    assert.match(await holdfast('scale', 'shards=2'), /sentinel=3 shards=2$/);
    await untilWritten(0, 1);

    // Adding a shard must also succeed if a primary is killed while the web processes restart.
    const victim = await primaryOf(1);
    const scaling = stack.holdfast('scale', 'shards=3');
    await untilPrinted(scaling, /updating web-1/);
    signalProcess(victim, 'SIGKILL');
    const scaled = await scaling.ended;
    assert.equal(scaled.code, 0, scaled.stdout + scaled.stderr);
    await untilWritten(0, 1, 2);
    assert.match((await run('scale', 'shards=2')).stderr, /has 3 shards\. Rows are never moved/);

    await untilHealthy();
    for (const pid of [await primaryOf(0), await primaryOf(2)]) signalProcess(pid, 'SIGKILL');
    await untilWritten(0, 1, 2);
    await untilHealthy();
    await clients.stop();
    await checkTables();
    assert.match(await holdfast('status'), /^shard 2 {2}healthy; primary mysql-\d/m);

    // A restart must keep all three shards, although `mysql.shards` is still 1.
    await holdfast('stop');
    assert.deepEqual(leftoversOn(data), []);
    const supervisor = await start();
    clients.start(4);
    await untilWritten(0, 1, 2);
    await clients.stop();
    await checkTables();
    t.diagnostic(`${clients.requests} requests, ${clients.ids.size} rows`);

    supervisor.child.kill('SIGKILL');
    await until(
      { ...SLOW, what: 'The end of the supervisor' },
      () => supervisor.child.signalCode !== null,
    );
    assert.match((await run('reset', '--yes')).stderr, /shard-2\/mysql-0/);
    assert.match(await holdfast('stop'), /cleaning up shard 2: stopped \d+ orphaned/);
  },
);

slowTest(
  'restarting holdfast completes the interrupted addition of a shard, and a later settings reload and password rotation reach all shards',
  { timeout: 900_000 },
  async (t) => {
    const stack = await TestStack.create({ maxShards: 3 });
    const { dataDir: data, output: holdfast } = stack;
    const clients = new RepeatingClients(stack.url);
    t.after(() => clients.stop());
    t.after(stack.discard);
    const repository = temporaryDirectory('holdfast-backups-');
    const backups = ['--set', `backup.repository=${repository}`];
    const killed = stack.holdfast('start', '--set', 'mysql.shards=2', ...backups);
    await until({ ...SLOW, what: 'The members of shard 1' }, () =>
      leftoversOn(data).includes('shard-1/mysql-2'),
    );
    killed.child.kill('SIGKILL');
    await until(
      { ...SLOW, what: 'The end of the supervisor' },
      () => killed.child.signalCode !== null,
    );
    for (const step of ['migrating the schema of shard 1', 'announcing 2 shards']) {
      const { child } = stack.holdfast('start', ...backups);
      await until({ ...SLOW, what: step }, async () =>
        (await requireStatus(data)).events.some(({ text }) => text.includes(step)),
      );
      child.kill('SIGKILL');
      await until({ ...SLOW, what: 'The end of the supervisor' }, () => child.signalCode !== null);
    }
    await untilPrinted(stack.holdfast('start', ...backups), /Dashboard: /);
    const second = shardDirectory(data, 1);
    const { backup } = await requireStatus(second);
    assert.equal(backup?.repository, join(repository, 'shard-1'));
    assert.equal(typeof backup.provenAt, 'string');

    clients.start(2);
    const reloaded = await holdfast('reload', '--set', 'mysql.config.wait_timeout=3333');
    assert.match(reloaded, /^shard 1: updating mysql-0$/m);
    assert.equal(
      await holdfast('--shard', '1', 'mysql', '-NBe', 'SELECT @@GLOBAL.wait_timeout'),
      '3333',
    );

    const before = storedSecrets(pathsIn(second).secrets);
    await holdfast('passwords', 'change');
    assert.notEqual(storedSecrets(pathsIn(second).secrets)['root'], before['root']);
    // Force the web processes to log in again with the rotated password, by moving shard 1 to a new
    // primary.
    await holdfast('--shard', '1', 'switchover');
    const written = clients.ids.size;
    await until({ ...SLOW, what: 'A write to shard 1' }, () =>
      [...clients.ids.values()].slice(written).some((id) => id > IDS_PER_SHARD),
    );
    await clients.stop();
    assert.deepEqual(clients.failures, []);
    t.diagnostic(`${clients.requests} requests, ${clients.ids.size} rows`);
  },
);

slowTest(
  'a shard whose data is lost is not recreated until an administrator follows the documented replacement procedure',
  { timeout: 900_000 },
  async (t) => {
    const stack = await TestStack.create({ maxShards: 3 });
    const { dataDir: data, url: origin, run, output: holdfast } = stack;
    t.after(stack.discard);
    const start = (...args: string[]) =>
      untilPrinted(stack.holdfast('start', ...args), /Dashboard: /);
    let onShard0 = 0;
    const write = async () => {
      const clients = new RepeatingClients(origin);
      const own = () => [...clients.ids.values()].filter((id) => id < IDS_PER_SHARD).length;
      t.after(() => clients.stop());
      clients.start(2);
      await until(
        { ...SLOW, what: 'Writes to both shards' },
        () => own() > 0 && own() < clients.ids.size,
      );
      await clients.stop();
      assert.deepEqual(clients.failures, []);
      onShard0 += own();
    };
    await start('--set', 'mysql.shards=2');
    await write();
    const lowered = await run('reload', '--set', 'mysql.shards=1');
    assert.match(lowered.stderr, /mysql\.shards is 1, but all 2 stay/);
    await holdfast('database', 'create', 'blog', '--shard', '1');
    assert.match((await run('database', 'url', 'blog', '--shard', '0')).stderr, /is on shard 1/);
    await holdfast('stop');
    rmSync(shardDirectory(data, 1), { recursive: true });
    assert.match((await run('start')).stderr, /has had data, and is missing/);

    rmSync(`${shardDirectory(data, 1)}.joined`);
    await start('--set', 'databaseOnly=true', '--set', 'mysql.shards=2');
    await holdfast('stop');
    await start();
    await write();
    assert.equal(
      await holdfast('mysql', '-NBe', 'SELECT COUNT(*) FROM holdfast.property'),
      `${onShard0}`,
    );
  },
);
