import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { connectSql } from '../../drills/harness/sql.ts';
import { skipWithout, startPlainServer } from '../harness/stock-server.ts';
import { startStack, TestBed } from './fixtures/test-bed.ts';

const stack = await startStack();
const LOCKED = { errno: 3118 };
const skip = skipWithout('8.0');

async function outputOf(bed, ...args) {
  const { stdout, stderr } = await bed.command(...args).ended;
  return stdout + stderr;
}

async function run(server, user, password, sql = 'DO 1') {
  using session = await connectSql({ ...server, user, password, database: undefined });
  await session.query(sql);
}

/** The SQL statements of the remedy for the first finding that matches. */
function remedyIn(output, problem) {
  const finding = output.split(/\n(?=\S)/).find((text) => problem.test(text));
  return (finding?.match(/^ +[A-Z]+ .*;$/gm) ?? assert.fail(`${problem} in ${output}`)).join('');
}

test(
  'native passwords and accounts for several hosts migrate and return without a change to the source',
  { skip },
  async () => {
    await using source = await startPlainServer({ series: '8.0' });
    await using bed = await TestBed.create(stack, source, 'hosts');
    const password = `pä'ss ${'long'.repeat(20)}`;
    const by = `BY "${password}"`;
    await source.sql(`CREATE USER web@localhost IDENTIFIED WITH mysql_native_password ${by},
      web@'10.1.%' IDENTIFIED ${by}, web@'10.2.%' IDENTIFIED ${by}, web@'10.3.%' IDENTIFIED ${by},
      web@'10.4.%' IDENTIFIED WITH sha256_password ${by};
    GRANT ALL ON hosts.* TO web@localhost, web@'10.1.%', web@'10.2.%', web@'10.3.%', web@'10.4.%'`);
    const accounts = () => source.sql("SELECT * FROM mysql.user WHERE user = 'web' ORDER BY host");
    const before = await accounts();
    const file = join(source.directory, 'password');
    const option = ['--account-password', `web=${file}`];
    writeFileSync(file, 'wrong');
    await bed.grant('--way-back', ...option);
    const refusal = await outputOf(bed, 'start');
    assert.match(refusal, /error: No account named web on the source has the password/);
    assert.match(refusal, /error: .*mysql_native_password.*\n {2}Add --account-password web /);
    assert.match(refusal, /error: .*two password hashes.*\n {2}Add --account-password web /);

    writeFileSync(file, `\uFEFF${password}\r\n`);
    const started = await bed.migrate('start');
    assert.match(started, /`web`@`%` replaces `web`@`10.1.%`, .* can log in from any host/);
    assert.doesNotMatch(started, /longlong/);
    await bed.migrate('start', bed.url, '--way-back');
    await bed.migrate('cutover', '--yes');
    await run(bed.loginAt('cluster'), 'web', password, 'TABLE hosts.ledger');
    await assert.rejects(run(bed.loginAt('cluster'), 'web', 'wrong'), { errno: 1045 });
    await bed.migrate('back', '--yes');
    assert.deepEqual(await accounts(), before);

    await source.sql("ALTER USER web@localhost IDENTIFIED BY 'rotated'");
    assert.match(await outputOf(bed, 'cutover', '--yes'), /Add --account-password web /);
    await source.sql(`ALTER USER web@localhost IDENTIFIED ${by}`);
    await bed.migrate('cutover', '--yes');
    using cluster = await stack.connect();
    await cluster.query("ALTER USER web IDENTIFIED BY 'new'");
    await bed.migrate('back', '--yes');
    await run(bed.loginAt('source'), 'web', 'new');
  },
);

test('an administrator and a backup account can log in to the source throughout, and the cutover lists what it locks', async () => {
  await using source = await startPlainServer();
  await using bed = await TestBed.create(stack, source, 'admins');
  await source.sql(`CREATE USER dba IDENTIFIED BY 'pw', deputy IDENTIFIED BY 'pw', dumper IDENTIFIED BY 'pw';
    GRANT ALL ON *.* TO dba, deputy WITH GRANT OPTION;
    GRANT SELECT, SHOW VIEW, EVENT, TRIGGER, LOCK TABLES, RELOAD, PROCESS ON *.* TO dumper`);
  await bed.grant('--way-back');
  await source.sql('ALTER USER root@localhost ACCOUNT LOCK');
  const refusal = await outputOf(bed, 'start');
  await run(
    bed.loginAt('source'),
    'dba',
    'pw',
    remedyIn(refusal, /^error: .*`dba`.* no administrator/),
  );
  assert.match(await bed.migrate('start'), /warning: The cutover would lock `deputy`@`%`/);

  const plan = /to lock on the source: `admins`@`%`, `deputy`@`%`\n.* log in there: `dba`@`%`\n/;
  assert.match(await outputOf(bed, 'cutover'), plan);
  await run(bed.loginAt('source'), 'deputy', 'pw');
  assert.match(await bed.migrate('cutover', '--yes', '--max-pause', '30'), plan);
  await run(bed.loginAt('source'), 'dba', 'pw');
  await run(bed.loginAt('source'), 'dumper', 'pw', 'TABLE admins.ledger');
  await assert.rejects(run(bed.loginAt('source'), 'deputy', 'pw'), LOCKED);
  await assert.rejects(run(bed.loginAt('cluster'), 'dba', 'pw'), { errno: 1045 });
  assert.match(await outputOf(bed, 'back'), /to lock on the cluster: `admins`@`%`, `deputy`/);

  const summary = await bed.migrate('finish', '--yes');
  await assert.rejects(run(bed.loginAt('source'), 'deputy', 'pw', 'DELETE FROM admins.ledger'), {
    errno: 3989,
  });
  await assert.rejects(run(bed.loginAt('source'), 'admins', 'application'), LOCKED);
  await run(bed.loginAt('source'), 'deputy', 'pw', remedyIn(summary, /stay locked/));
  await run(bed.loginAt('source'), 'admins', 'application');
});

const REMEDIES = [
  ["CREATE USER ''@'10.9.9.9'; GRANT SELECT ON * TO ''@'10.9.9.9'", /anonymous account/],
  ['CREATE USER bare@localhost; GRANT SELECT ON * TO bare@localhost', /`bare`.* has no password/],
  [
    "CREATE USER half, half@a IDENTIFIED BY 'a'; GRANT SELECT ON * TO half, half@a",
    /only some have a password/,
  ],
  [
    'CREATE USER old IDENTIFIED WITH mysql_native_password; GRANT SELECT ON * TO old',
    /`old`.* uses mysql_native/,
  ],
  ['CREATE USER strict REQUIRE X509; GRANT SELECT ON * TO strict', /client certificate/],
  [
    `CREATE USER odd@a IDENTIFIED BY 'a', odd@b IDENTIFIED BY 'a'; CREATE ROLE reader; GRANT reader TO odd@b;
    GRANT SELECT ON \`reme%\`.* TO odd@a; GRANT INSERT ON * TO odd@b; GRANT UPDATE ON ledger TO odd@a`,
    /privileges differ/,
  ],
  ['CREATE USER taken; GRANT SELECT ON * TO taken', /taken already exists/],
  ['CREATE USER watcher; GRANT SELECT, PROCESS ON *.* TO watcher', /`watcher`.* has global/],
  [
    'CREATE DATABASE other; CREATE USER two; GRANT ALL ON * TO two; GRANT ALL ON other.* TO two',
    /`two`.* also has privileges/,
  ],
  ['CREATE USER boss; GRANT ALL ON *.* TO boss', /`boss`.* also has privileges/],
  ['CREATE USER root; GRANT ALL ON *.* TO root', /could write to the old server as `root`/],
  ['CREATE USER agent; GRANT PROXY ON remedies TO agent', /as a proxy user/],
  ['DO 1', /A session uses the database/],
];

test('each printed remedy for an account removes its finding', { skip }, async () => {
  await using source = await startPlainServer({ series: '8.0' });
  await using bed = await TestBed.create(stack, source, 'remedies');
  await bed.grant('--way-back');
  using cluster = await stack.connect();
  await cluster.query('CREATE USER taken');
  using root = await bed.root('source');
  for (const [sql] of REMEDIES) await root.query(sql);
  const before = await outputOf(bed, 'check', bed.url, '--way-back');
  for (const [, problem] of REMEDIES) await source.sql(remedyIn(before, problem));
  const after = await bed.migrate('check', bed.url, '--way-back');
  for (const [, problem] of REMEDIES) assert.doesNotMatch(after, problem);
});

test('a recopy to the source drops nothing unless its account can create the triggers', async () => {
  await using source = await startPlainServer();
  await using bed = await TestBed.create(stack, source, 'trusted');
  await source.sql(
    'CREATE TRIGGER trusted.counting BEFORE INSERT ON trusted.counter FOR EACH ROW DO 1',
  );
  await bed.grant('--way-back');
  await bed.migrate('start');
  await bed.migrate('cutover', '--yes');
  assert.match(await outputOf(bed, 'recopy', 'mysql.user'), /not a table of trusted/);
  const refusal = await outputOf(bed, 'recopy', 'trusted.counter', '--yes');
  assert.deepEqual(await source.sql('TABLE trusted.counter'), [{ id: 1, n: 0 }]);
  await source.sql(remedyIn(refusal, /would reject their triggers/));
  await bed.migrate('recopy', 'trusted.counter', '--yes');
  await bed.untilEqual();
});
