import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { startPlainServer } from '../../testing/harness/stock-server.ts';
import { outcomeOf, rows, run } from './queries.ts';
import { bed } from './shared-bed.ts';

interface Case {
  readonly before: readonly string[];
  /** When another session deletes three of the five rows, relative to the failover. */
  readonly deletes: 'before' | 'after' | 'never';
  readonly reads?: string;
  /** The error in place of the stock server's result, if the session cannot continue exactly. */
  readonly fails?: 1213 | 'closed';
}

const PAGE = 'SELECT SQL_CALC_FOUND_ROWS id FROM $ ORDER BY id LIMIT 1';
const QUERIES = [
  PAGE,
  'SELECT SQL_CALC_FOUND_ROWS id INTO @id FROM $ ORDER BY id LIMIT 1',
  'SELECT SQL_CALC_FOUND_ROWS 1 FROM $ a, $ b, $ c, $ d, $ e LIMIT 0',
  'SELECT id FROM $ LIMIT 10, 1',
  'SELECT id FROM $ LIMIT 1 OFFSET 10',
];
const DYNAMIC = "CALL runs('SELECT FOUND_ROWS()')";
const CASES: readonly Case[] = [
  ...QUERIES.flatMap((sql): Case[] => [
    { before: [sql], deletes: 'before' },
    { before: [sql], deletes: 'after' },
  ]),
  ...[...QUERIES, `DO 1; ${PAGE}`].flatMap((sql): Case[] => [
    { before: ['BEGIN', sql], deletes: 'never' },
    { before: ['BEGIN', sql], deletes: 'before', fails: 1213 },
  ]),
  { before: ['SELECT SQL_CALC_FOUND_ROWS id FROM $ WHERE id > 5'], deletes: 'after' },
  { before: ['SET NAMES binary, sql_safe_updates = 1, max_join_size = 9', PAGE], deletes: 'after' },
  { before: [PAGE, 'SHOW WARNINGS'], deletes: 'after' },
  { before: [PAGE], deletes: 'after', reads: 'SELECT FOUND_ROWS(), @@warning_count' },
  { before: [PAGE], deletes: 'after', reads: DYNAMIC },
  { before: ['TABLE $'], deletes: 'after', reads: DYNAMIC, fails: 'closed' },
];

async function resultsOf(connect: () => Promise<Connection>, fault?: () => Promise<void>) {
  const other = await run(
    await connect(),
    'CREATE PROCEDURE runs(q TEXT) BEGIN SET @q = q; PREPARE s FROM @q; EXECUTE s; DROP PREPARE s; END',
  );
  const sessions = [];
  for (const [index, one] of CASES.entries()) {
    const table = `t${index}`;
    await other.query(`CREATE TABLE ${table} (id INT PRIMARY KEY)`);
    await other.query(`INSERT INTO ${table} VALUES (1), (2), (3), (4), (5)`);
    const statements = one.before.map((sql) => sql.replaceAll('$', table));
    const session = await run(await connect(), ...statements);
    const deletion = `DELETE FROM ${table} WHERE id > 2`;
    if (one.deletes === 'before') await other.query(deletion);
    sessions.push({ ...one, session, deletion });
  }
  await fault?.();
  const results = [];
  for (const { session, deletes, deletion, reads } of sessions) {
    if (deletes === 'after') await other.query(deletion);
    const sent = rows(session, reads ?? 'SELECT FOUND_ROWS(), ROW_COUNT()');
    results.push(
      await sent.then(
        ([first]) => first,
        () => outcomeOf(sent),
      ),
    );
    session.destroy();
  }
  other.destroy();
  return results;
}

test("after a failover, FOUND_ROWS() has a stock server's value or fails, whatever other sessions delete", async (t) => {
  await using stock = await startPlainServer({ series: 'any', gtids: 'default' });
  const expected = await resultsOf(async () =>
    run(await stock.connect(), 'CREATE DATABASE IF NOT EXISTS found', 'USE found'),
  );
  assert.deepEqual(expected[0], [5, -1]);
  await bed.startGateway(0);
  const actual = await resultsOf(
    () => bed.connect({ multipleStatements: true }),
    () => bed.fail('SIGKILL'),
  );
  for (const [index, one] of CASES.entries())
    await t.test(JSON.stringify(one), () =>
      assert.deepEqual(actual[index], one.fails ?? expected[index]),
    );
});
