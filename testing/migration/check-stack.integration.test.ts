import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { connectSql } from '../../drills/harness/sql.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { skipWithout, startPlainServer } from '../harness/stock-server.ts';
import { TestStack } from '../harness/test-stack.ts';
import { sqlIn, yamlIn } from './fixtures/remedies.ts';
import { STACK_OPTIONS, TestBed } from './fixtures/test-bed.ts';

const directory = temporaryDirectory('holdfast-');
const stack = await TestStack.create({ env: { INIT_CWD: directory } });
after(stack.discard);
await stack.start(...STACK_OPTIONS);

const SCRATCH = "SHOW DATABASES LIKE 'holdfast_rehearsal%'";

for (const series of ['8.0', '8.4', '9.7'] as const)
  test(
    `a stock MySQL ${series} is ready, with a short report`,
    { skip: skipWithout(series) },
    async (t) => {
      await using source = await startPlainServer({ series, gtids: 'default' });
      const bed = await TestBed.create(stack, source, 'shop');
      await bed.grant();
      const output = await bed.migrate('check', bed.url);
      t.diagnostic(output);
      assert.match(output, /^Ready to migrate/m);
      assert.equal(
        output.includes(`also an upgrade from MySQL ${series} to 9.7`),
        series !== '9.7',
      );
      assert.doesNotMatch(output, /counterpart|restrictions|lacks/);
    },
  );

test(
  'a check during the migration finds new statements, and leaves the copy alone',
  { skip: skipWithout('8.0') },
  async () => {
    await using source = await startPlainServer({ series: '8.0' });
    await using bed = await TestBed.create(stack, source, 'again');
    await bed.grant('--way-back');
    await bed.migrate('start');
    const check = () => bed.migrate('check', bed.url, '--way-back');
    assert.match(await check(), /^Ready to migrate.*^Next: npx holdfast migrate cutover$/ms);
    await source.sql('USE again; SELECT n AS qualify FROM counter');
    await assert.rejects(check(), /Not ready.*QUALIFY/s);
    assert.match(await bed.migrate('verify'), /All tables are equal/);
  },
);

test('the databases of a killed rehearsal are dropped, even if its check then fails early', async () => {
  await using source = await startPlainServer();
  const bed = await TestBed.create(stack, source, 'shop');
  await stack.query('CREATE DATABASE holdfast_rehearsal_0123456789abcdef_0');
  await assert.rejects(bed.migrate('check', bed.url), /lacks privileges/);
  await waitFor('the cleanup', async () => (await stack.query(SCRATCH)).length === 0, 60_000);
});

test('a rehearsal of 2,000 tables shows progress, and leaves nothing after a failover', async (t) => {
  await using source = await startPlainServer();
  const bed = await TestBed.create(stack, source, 'large');
  await bed.grant();
  const tables = Array.from(
    { length: 2000 },
    (_, n) => `CREATE TABLE large.t${n} (id INT PRIMARY KEY)`,
  );
  await source.sql(tables.join(';'));
  const checking = bed.migrate('check', bed.url);
  await waitFor('the rehearsal', async () => (await stack.query(SCRATCH)).length > 0, 120_000);
  stack.signal(await stack.primary(), 'SIGKILL');
  const output = await checking;
  t.diagnostic(output);
  assert.match(output, /^rehearsing the schema: object \d+ of 200\d$.*^Ready to migrate/ms);
  await stack.healthy();
  await stack.assertEverywhere(SCRATCH, []);
});

test(
  'with the printed remedies, an application gets the same results as on an untidy source',
  { skip: skipWithout('8.0') },
  async (t) => {
    await using source = await startPlainServer({
      series: '8.0',
      env: { TZ: 'Europe/Berlin' },
      config: `block_encryption_mode = aes-256-ecb
      default_week_format = 3
      init_connect = "SET NAMES utf8 COLLATE utf8_bin; SET lc_time_names = 'de_DE'"
      max_connections = 2000
      sql_mode = ""
      character_set_server = latin1
      collation_server = latin1_swedish_ci
      innodb_ft_min_token_size = 2
      optimizer_switch = index_merge=off
      completion_type = CHAIN
      autocommit = OFF
      wait_timeout = 600`,
    });
    await using bed = await TestBed.create(stack, source, 'shop');
    await source.sql(
      `CREATE EVENT shop.nightly ON SCHEDULE EVERY 1 DAY STARTS '2035-07-01 03:00:00' DO DO 1`,
    );
    const results = async (side: 'source' | 'cluster'): Promise<unknown> => {
      using session = await connectSql(bed.loginAt(side));
      const [rows] =
        await session.query(`SELECT HEX(AES_ENCRYPT('a', 'key')), WEEK('2027-01-01'), MD5('a'),
      MONTHNAME('2027-03-01'), 'a' = 'A', @@max_connections, @@sql_mode,
      UNIX_TIMESTAMP('2027-01-01'), UNIX_TIMESTAMP('2027-07-01'),
      CONVERT_TZ(starts, time_zone, '+00:00') FROM information_schema.events`);
      return rows;
    };
    const expected = await results('source');
    await bed.grant();
    const { stderr } = await bed.command('check', bed.url).ended;
    t.diagnostic(stderr);
    assert.match(
      stderr,
      /Not ready to migrate.*default_time_zone: Europe\/Berlin.*holdfast reload/s,
    );

    await source.sql(sqlIn(stderr));
    writeFileSync(join(directory, 'holdfast.yaml'), yamlIn(stderr));
    await stack.healthy();
    const reload = await stack.run('reload');
    assert.equal(reload.code, 0, reload.stderr);
    assert.doesNotMatch(await bed.migrate('check', bed.url), /holdfast\.yaml/);
    await bed.migrate('start');
    await bed.migrate('cutover', '--yes');
    assert.deepEqual(await results('cluster'), expected);
  },
);
