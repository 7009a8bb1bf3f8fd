import assert from 'node:assert/strict';
import { after, test, type TestContext } from 'node:test';
import { link } from '../../migrate/apply/testing/link.ts';
import { check } from '../../migrate/check/check.ts';
import { migration } from '../../migrate/copy/testing/pair.ts';
import {
  type PlainServer,
  skipWithout,
  startPlainServer,
} from '../../migrate/testing/plain-server.ts';

/* Cases in which both sides would compare as equal, but behave differently. */

const cluster = await startPlainServer({ options: ['--server-id=2'] });
after(() => cluster[Symbol.asyncDispose]());

const EXACT = `CREATE TABLE fine (ts TIMESTAMP, dt DATETIME, day DATE AS (DATE(ts)),
  live BOOL AS (IF(ts IS NULL, 1, NULL)) STORED UNIQUE, KEY (ts), KEY ((DATE(dt))),
  a FLOAT DEFAULT 0.1, b FLOAT(12, 2) NOT NULL DEFAULT 1234567.89, c FLOAT DEFAULT (1234567),
  d FLOAT ZEROFILL DEFAULT 1e-9 INVISIBLE, e ENUM('?') CHARSET utf8mb3, f SET('é'));
  CREATE VIEW seen AS TABLE fine`;
const DATE_INDEX = 'CREATE TABLE t (ts TIMESTAMP, KEY i ((DATE(ts))))';
const FLOAT_DEFAULT = 'CREATE TABLE t (v FLOAT NOT NULL DEFAULT 1234567)';

const REFUSED: readonly (readonly [string, RegExp])[] = [
  [DATE_INDEX, /index `i` of `shop`.`t` is computed/],
  [
    'CREATE TABLE t (é TIMESTAMP, d DATE AS (é), y INT AS (YEAR(d)), KEY i (y))',
    /index `i` .* UTC/,
  ],
  ['CREATE TABLE t (ts TIMESTAMP, d DATE AS (DATE(TS)) STORED)', /column `d` .* UTC/],
  [`${FLOAT_DEFAULT} SELECT 1 AS v`, /rounded to 1234570/],
  ["SET NAMES utf8mb4; CREATE TABLE t (v ENUM('a', '👍'))", /`v` of `shop`.`t` has an emoji/],
  [
    'CREATE TRIGGER audit AFTER INSERT ON fine FOR EACH ROW INSERT INTO other.t VALUES (1, 1)',
    /trigger shop.audit uses the database other/,
  ],
];

async function findings(source: PlainServer, severity = 'error', wayBack = false): Promise<string> {
  const servers = { source: source.as('source'), cluster: cluster.as('cluster') };
  const report = await check(
    servers,
    { databases: ['shop'], wayBack },
    AbortSignal.timeout(60_000),
  );
  return report.findings
    .flatMap((one) => (one.severity === severity ? one.problem : []))
    .join('\n');
}

async function definitions(t: TestContext, source: PlainServer): Promise<void> {
  await t.test('only warns of an index on a TIMESTAMP expression in UTC', async () => {
    await using run = await migration(source, cluster, DATE_INDEX);
    assert.match(await findings(source, 'warning'), /index `i` .* UTC/);
    await run.copy();
    assert.deepEqual(await run.differences(), []);
  });

  await t.test('the remedy for a rounded default also corrects the copy', async () => {
    await using run = await migration(source, cluster, FLOAT_DEFAULT);
    await run.copy();
    const refusal = String(await run.differences().catch(String));
    await source.sql(/ALTER TABLE .*\)/.exec(refusal)?.[0] ?? assert.fail(refusal));
    assert.deepEqual(await run.differences(), []);
    await cluster.sql('INSERT INTO shop.t VALUES ()');
    assert.deepEqual(await cluster.sql('SELECT v * 1e0 AS v FROM shop.t'), [{ v: 1_234_567 }]);
  });

  await source.sql("SET GLOBAL time_zone = '+09:00'; CREATE DATABASE other");
  for (const [sql, message] of REFUSED)
    await t.test(`check and verification refuse ${sql}`, async () => {
      await using run = await migration(source, cluster, EXACT);
      await run.copy();
      assert.deepEqual(await run.differences(), []);
      await source.sql(`USE shop; ${sql}`);
      await assert.rejects(run.differences(), { name: 'Refused', message });
      assert.match(await findings(source), message);
    });
}

test('an XA transaction that was prepared before the copy is not lost unnoticed', async () => {
  await using source = await startPlainServer();
  await using run = await migration(source, cluster, 'CREATE TABLE t (id INT PRIMARY KEY)');
  await source.sql("XA START 'x'; INSERT INTO shop.t VALUES (1); XA END 'x'; XA PREPARE 'x'");
  await run.copy();
  await assert.rejects(run.differences(), /prepared XA/);
  await source.sql("XA COMMIT 'x'");
  assert.deepEqual(await run.differences(), ['rows of table `shop`.`t`']);
});

for (const series of ['8.0', '9.7'] as const)
  test(`from ${series}`, { skip: skipWithout(series) }, async (t) => {
    await using source = await startPlainServer({
      series,
      options: ['--replica-skip-errors=1062'],
    });
    await definitions(t, source);

    await t.test('refuses a way back that skips errors', async () => {
      assert.doesNotMatch(await findings(source), /skip_errors/);
      assert.match(await findings(source, 'error', true), /replica_skip_errors/);
      using pair = await link(cluster, source);
      await source.sql('INSERT INTO app.t VALUES (1, 0)');
      await assert.rejects(pair.apply('INSERT INTO t VALUES (1, 9)'), /replica_skip_errors/);
    });

    await t.test('applies nothing while the destination would truncate values', async (t) => {
      t.after(() => cluster.sql('SET GLOBAL replica_type_conversions = DEFAULT'));
      using pair = await link(source, cluster);
      await cluster.sql(
        "SET GLOBAL replica_type_conversions = 'ALL_LOSSY'; ALTER TABLE app.t MODIFY n TINYINT",
      );
      await assert.rejects(pair.apply('INSERT INTO t VALUES (1, 999)'), /replica_type_conversions/);
    });
  });
