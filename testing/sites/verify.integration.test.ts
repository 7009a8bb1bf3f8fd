import assert from 'node:assert/strict';
import { until } from '../../common/async/wait.ts';
import { withSql } from '../../drills/stack/members.ts';
import { Stack } from '../../drills/stack/stack.ts';
import { slowTest } from '../tiers.ts';
import { startEast, startWest, gatewayOf } from './pair.ts';
import { Writers } from './writers.ts';

const EQUAL =
  /^All members have the same rows: .*\nThe standby site \(mysql-0\) has the same rows\.$/;
const MEMBERS_EQUAL = /^All members have the same rows: /;

slowTest('holdfast verify compares the standby site', { timeout: 400_000 }, async (t) => {
  const pair = await startEast((stack) => t.after(stack.discard));
  const { east, west } = pair;
  for (const table of ['price', 'stock'])
    await east.query(
      `CREATE TABLE shop.${table} (id INT PRIMARY KEY, n INT) SELECT 1 AS id, 1 AS n`,
    );
  await startWest(pair);
  const standby = await Stack.find(west.dataDir);

  async function assertFails(line: RegExp): Promise<void> {
    const { code, stdout, stderr } = await east.run('verify');
    assert.equal(code, 1, stdout + stderr);
    assert.match(stdout, MEMBERS_EQUAL);
    assert.match(stdout, line);
  }

  // The operator would notice sql_log_bin in a session of any other account.
  async function tamper(n: number): Promise<void> {
    for (const member of standby.memberNames)
      await withSql(standby, member, async (sql) => {
        await sql.query('SET sql_log_bin = 0, GLOBAL super_read_only = OFF');
        await sql.query(`UPDATE shop.price, shop.stock SET price.n = ${n}, stock.n = ${n}`);
        await sql.query('SET GLOBAL super_read_only = ON');
      });
  }

  await t.test('finds idle sites equal', async () => {
    assert.match(await east.output('verify'), EQUAL);
  });

  const writers = new Writers(pair.login);
  t.after(() => writers.stop());
  await writers.add(gatewayOf(east), 2);

  await t.test('finds the sites equal under load', async () => {
    await writers.more();
    assert.match(await east.output('verify'), EQUAL);
  });

  await t.test('names the tables that differ, and repairs nothing', async () => {
    await tamper(2);
    await assertFails(
      /^The standby site .* differs from the primary in `shop`.`price`, `shop`.`stock`\./m,
    );
    assert.doesNotMatch(await east.output('events'), /DATA_DIFFERS|RESEED_REQUIRED/);
    assert.equal((await east.status()).operator?.situation, 'healthy');
    await tamper(1);
  });

  await t.test('does not call a lagging standby equal', async () => {
    await west.output('pause');
    await withSql(standby, 'mysql-0', (sql) => sql.query('STOP REPLICA SQL_THREAD'));
    await writers.more();
    await assertFails(/^The standby site could not be compared: the standby did not catch up/m);
  });

  await t.test('does not call an unreachable standby equal', async () => {
    await west.kill();
    await until({ what: 'a failed poll', timeoutMs: 30_000 }, async () =>
      Boolean((await east.status()).operator?.site?.problem),
    );
    await assertFails(/^The standby site could not be compared: it is unreachable/m);
  });
});
