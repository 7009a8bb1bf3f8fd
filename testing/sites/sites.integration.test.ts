import assert from 'node:assert/strict';
import { existsSync, globSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../common/async/wait.ts';
import { DEADLOCK_APPLIERS } from '../fixtures/xa.ts';
import { slowTest } from '../tiers.ts';
import {
  assertRows,
  inRole,
  placeOf,
  portOf,
  SETTINGS,
  startEast,
  startWest,
  gatewayOf,
} from './pair.ts';
import { Writers } from './writers.ts';

const LIMIT = { timeout: 400_000 };

async function assertRefused(stack, args, cause) {
  const { code, stderr } = await stack.run('site', ...args);
  assert.notEqual(code, 0);
  assert.match(stderr, cause);
}

test('a standby site', LIMIT, async (t) => {
  const pair = await startEast((stack) => t.after(stack.discard));
  const { east, west, file, login } = pair;
  const writers = new Writers(login);
  t.after(() => writers.stop());
  await writers.add(gatewayOf(east), 2);

  await t.test('is not created from bad input, and takes no writes before it exists', async () => {
    assert.equal(statSync(file).mode & 0o777, 0o600);
    const nowhere = ['--source', `localhost:${portOf(west)}`];
    await assertRefused(
      west,
      ['join', file, ...nowhere, ...placeOf(west)],
      /Cannot reach the source/,
    );
    await assertRefused(west, ['join', import.meta.filename], /not a file from holdfast site/);
    assert.ok(!existsSync(west.dataDir));
    await assertRefused(east, ['join', file], /is not empty/);
    await assertRefused(east, ['switch'], /because it is unreachable.*Nothing was changed/s);
  });

  await t.test('copies the source under load, serves reads, and forwards writes', async () => {
    await startWest(pair);
    assert.match(await west.output('status'), /^site: standby of 127.0.0.1:\d+; lag \d/m);
    await writers.add(gatewayOf(west), 2);
    using reader = await west.logIn({ ...login, port: portOf(west) + 1, rowsAsArray: true });
    assert.deepEqual((await reader.query('SELECT COUNT(*) > 0 FROM item'))[0], [[1]]);
    const [[[readOn]]] = await reader.query('SELECT @@port');
    assert.ok(readOn > west.config.basePort && readOn < west.config.basePort + 100);
    const tunnel = { user: 'holdfast_service', password: 'wrong', database: 'holdfast.tunnel' };
    const ssl = { rejectUnauthorized: false };
    await assert.rejects(east.logIn({ ...tunnel, ssl, port: portOf(east) }), { errno: 1045 });
    assert.match((await west.run('verify')).stderr, /This site is a standby/);
    assert.match((await west.run('database', 'create', 'more')).stderr, /is a standby/);
    assert.match(await west.output('site', 'switch'), /nothing was changed/);
    await assertRefused(west, ['address', `localhost:${portOf(west)}`], /own gateway/);
    const again = ['join', file, '--data', `${west.dataDir}-2`, ...placeOf(west)];
    await assertRefused(west, again, /already has a standby/);
    assert.match((await east.run('database', 'rotate', 'shop')).stderr, /there are two sites/);
    assert.notDeepEqual(await west.query('SELECT @@server_id', 'mysql-0'), ['1']);
    using writer = await east.logIn(login);
    await writer.query('CREATE TABLE keyless AS SELECT 1 AS n UNION SELECT 2');
    const numbering = 'ALTER TABLE keyless ADD id INT AUTO_INCREMENT PRIMARY KEY';
    await assert.rejects(writer.query(numbering), { errno: 1235 });
    await assertRefused(west, ['promote', '--accept-loss', '--yes'], /other site accepts writes/);
    using victim = await west.logIn({ ...login, port: portOf(west) });
    await reader.query(`KILL ${victim.threadId}`);
    await assert.rejects(victim.query('SELECT 1'), { fatal: true });
  });

  await t.test(
    'takes the writes and gives them back with their sessions, while each site loses a member',
    async () => {
      east.signal(await east.primary(), 'SIGKILL');
      west.signal('mysql-0', 'SIGSTOP');
      // A clone can likewise have an applier position in a relay log that does not exist.
      for (const log of globSync(join(west.dataDir, 'mysql-0/data/relay.*'))) rmSync(log);
      west.signal('mysql-0', 'SIGKILL');
      await writers.more();
      await Promise.all([east.healthy(), west.healthy()]);
      for (const [from, to] of [
        [east, west],
        [west, east],
      ]) {
        using open = await from.logIn({ ...login, port: portOf(from) });
        const id = writers.newId();
        await open.query('BEGIN');
        await open.query(`INSERT INTO item VALUES (${id})`);
        await from.output('site', 'switch');
        await open.query('COMMIT');
        writers.acknowledged.add(id);
        await writers.more();
        await Promise.all([inRole(from, 'standby'), inRole(to, 'active')]);
      }
      assert.deepEqual(await writers.stop(), []);
      await assertRows(pair, writers.acknowledged);
    },
  );

  await t.test("keeps its sessions while the other site's gateways restart", async () => {
    const forwarded = new Writers(login);
    t.after(() => forwarded.stop());
    await forwarded.add(gatewayOf(west), 2);
    for (const name of ['gateway-0', 'gateway-1']) {
      const { pid } = await east.processNamed(name);
      east.signal(name, 'SIGTERM');
      await east.until(`the restart of ${name}`, ({ processes }) =>
        processes.some((one) => one.name === name && one.pid !== pid && one.state === 'running'),
      );
      await forwarded.more();
    }
    assert.deepEqual(await forwarded.stop(), []);
  });
});

slowTest('a standby site after the loss of the other', LIMIT, async (t) => {
  const pair = await startEast((stack) => t.after(stack.discard));
  const { east, west } = pair;
  await startWest(pair);

  await t.test('re-seeds members whose appliers are deadlocked by XA', async () => {
    using root = await east.connect();
    for (const sql of ['USE shop', ...DEADLOCK_APPLIERS, "XA COMMIT 'shelf'"])
      await root.query(sql);
    await root.query('INSERT INTO shop.item VALUES (5)');
    await east.healthy();
    await assertRows(pair, new Set([5]), 180_000);
    await inRole(west, 'standby');
  });

  await t.test('is not switched to while it has another time zone', async () => {
    const setZone = (zone) =>
      Promise.all(
        [0, 1, 2].map((n) => west.query(`SET GLOBAL time_zone = '${zone}'`, `mysql-${n}`)),
      );
    await setZone('+09:00');
    await sleep(1500);
    await assertRefused(east, ['switch'], /it has another time_zone/);
    await setZone('+00:00');
  });

  await t.test('is promoted by force, and the old site gives way and rejoins', async () => {
    await west.stop();
    await east.query('INSERT INTO shop.item VALUES (-1)');
    await east.stop();
    await west.start(...SETTINGS);
    const text = await west.output('site', 'promote', '--accept-loss', '--yes');
    assert.match(text, /cannot be fenced.*This site accepts writes/s);
    await west.query('INSERT INTO shop.item VALUES (-2)');

    await east.start(...SETTINGS);
    await east.until('the divergence', ({ operator }) => operator?.situation === 'diverged');
    assert.doesNotMatch(await east.output('status'), /now accepts writes/);
    assert.deepEqual(await east.query('SELECT id FROM shop.item WHERE id < 0', 'mysql-0'), ['-1']);
    await east.output('site', 'rejoin', '--yes');
    await inRole(east, 'standby');
    await assertRows(pair, new Set([-2]));
    assert.notDeepEqual(readdirSync(join(east.dataDir, 'mysql-0/binlogs-kept')), []);
  });

  await t.test('receives nothing after its removal', async () => {
    await west.output('site', 'remove');
    await until({ what: 'the refused login', timeoutMs: 60_000 }, async () =>
      /Access denied/.test((await east.status()).operator?.site?.problem ?? ''),
    );
    await until({ what: 'the event', timeoutMs: 60_000 }, async () =>
      /other site is unreachable: .*Access denied/.test(await east.output('events')),
    );
    assert.equal((await west.status()).operator?.site, undefined);
  });
});
