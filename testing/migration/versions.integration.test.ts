import assert from 'node:assert/strict';
import { test } from 'node:test';
import { argvOf, run } from '../../common/system/run.ts';
import { Child } from '../../drills/gateway/child.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { findSysbench } from '../../platform/local/programs/programs.ts';
import { skipWithout, startPlainServer } from '../harness/stock-server.ts';
import { startStack, TestBed } from './fixtures/test-bed.ts';

const DDL = [
  'ALTER TABLE sbtest1 ADD COLUMN added INT NOT NULL DEFAULT 7 AFTER id',
  'CREATE INDEX by_pad ON sbtest2 (pad)',
  'ALTER TABLE sbtest2 MODIFY k BIGINT NOT NULL DEFAULT 0',
  'CREATE TABLE scratch LIKE sbtest1',
  'INSERT INTO scratch (k) VALUES (1), (2)',
  'TRUNCATE scratch',
  'RENAME TABLE scratch TO renamed',
  'INSERT INTO renamed (k) VALUES (3)',
  'CREATE TABLE keyless (a INT NOT NULL)',
  'INSERT INTO keyless VALUES (1), (2)',
  'ALTER TABLE keyless ADD PRIMARY KEY (a)',
  'CREATE VIEW total AS SELECT SUM(k) AS k FROM sbtest1',
  'CREATE PROCEDURE one() SELECT 1',
  'ALTER TABLE sbtest1 DROP COLUMN added',
  'CREATE TABLE large (id INT PRIMARY KEY, body MEDIUMBLOB)',
];

/** 1,000 rows of 200 kB. */
const LARGE_TRANSACTION = `INSERT INTO large
  WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < 1000)
  SELECT id, REPEAT(RANDOM_BYTES(1000), 200) FROM ids`;

const program = await findSysbench();
const stack = await startStack();

function sysbench(bed: TestBed, ...args: readonly string[]): readonly string[] {
  const { host, port, user, password, database: db } = bed.loginAt('source');
  const login = Object.entries({ host, port, user, password, db });
  const options = login.map(([name, value]) => `--mysql-${name}=${value}`);
  return argvOf(program, ['oltp_read_write', ...options, '--tables=2', ...args]);
}

async function migrateUnderLoad(bed: TestBed): Promise<void> {
  const { env } = program;
  using application = await connectSql(bed.loginAt('source'));
  await run(sysbench(bed, 'prepare'), { env });
  await bed.grant();
  // Let sysbench retry deadlocks (1213), and error 1412, which occurs when the test's DDL rebuilds
  // a table after a transaction's snapshot.
  const options = ['--threads=2', '--rate=20', '--time=0', '--mysql-ignore-errors=1213,1412'];
  await using load = new Child({ argv: sysbench(bed, ...options, 'run'), env });
  let report = '';
  load.process.stdout.on('data', (text) => (report += text));

  await bed.migrate('start');
  for (const sql of [...DDL, LARGE_TRANSACTION]) await application.query(sql);
  await bed.migrate('start');
  assert.doesNotMatch(report, /FATAL/);
  await bed.migrate('cutover', '--yes');
  await load.ended;
  assert.match(report, /3989/, 'sysbench runs until the source is read-only');
  await bed.untilEqual();
  const size = `SELECT SUM(LENGTH(body)) FROM ${bed.database}.large`;
  await stack.assertEverywhere(size, ['200000000']);
}

for (const series of ['8.0', '8.4', '9.7'] as const) {
  for (const mode of ['on', 'off']) {
    const name = `from ${series} with GTIDs ${mode}, under sysbench with DDL and a 200 MB transaction`;
    test(name, { skip: skipWithout(series), timeout: 600_000 }, async (t) => {
      const database = `from_${series.replace('.', '')}_${mode}`;
      t.after(() => stack.query(`DROP DATABASE IF EXISTS ${database}`));
      await using source = await startPlainServer({ series, gtids: mode === 'on' });
      await using bed = await TestBed.create(stack, source, database);
      await migrateUnderLoad(bed);
    });
  }
}
