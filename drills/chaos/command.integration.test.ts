import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { ResultSetHeader } from 'mysql2/promise';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { skipWithout } from '../../testing/harness/stock-server.ts';
import { slowTest } from '../../testing/tiers.ts';
import { startCli } from '../harness/cli.ts';
import { SLOW, waitFor } from '../harness/wait.ts';
import { primaryOf, withSql } from '../stack/members.ts';
import { Stack } from '../stack/stack.ts';
import type { Totals } from './summary.ts';

const TIMEOUT_MS = 600_000;

slowTest(
  'a lost row fails its chaos round, which leaves a report, and a difference fails the run',
  { timeout: TIMEOUT_MS },
  async (t) => {
    const [out, TMPDIR] = [temporaryDirectory('holdfast-chaos-'), temporaryDirectory('hf-')];
    const { child, ended } = startCli(
      ['chaos', '--sql-only', '--seed=3', '--round=3', '--out', out],
      { TMPDIR },
    );
    t.after(() => child.kill('SIGTERM'));
    const findStack = (): Promise<Stack> => {
      const name = readdirSync(TMPDIR).find((one) => one.startsWith('holdfast-drill-')) ?? '';
      return Stack.find(join(TMPDIR, name));
    };
    const deleteRow = async (): Promise<boolean> => {
      const stack = await findStack();
      using root = await stack.root(await primaryOf(stack, t.signal));
      const [result] = await root.query<ResultSetHeader>(
        'DELETE FROM holdfast_chaos.consistency_inserts WHERE round > 1 LIMIT 1',
      );
      return result.affectedRows === 1;
    };
    await waitFor('a row to delete', deleteRow, SLOW);
    // The rounds do not compare this database, so only the operator can find the difference.
    const stack = await findStack();
    const primary = await primaryOf(stack, t.signal);
    using root = await stack.root(primary);
    await root.query('CREATE DATABASE other');
    await root.query('CREATE TABLE other.t (id INT PRIMARY KEY) SELECT 1 AS id');
    // The operator would notice sql_log_bin in a session of any other account.
    await withSql(stack, primary, async (sql) => {
      await sql.query('SET sql_log_bin = 0');
      await sql.query('DELETE FROM other.t');
    });

    const { code, stderr } = await ended;
    assert.equal(code, 1, stderr);
    assert.match(stderr, /^round 3, .*: FAILED$/m);
    assert.match(stderr, /^ {2}Repeat: npx holdfast chaos --seed 3 --round 3 --sql-only$/m);
    assert.match(stderr, /^0 of 1 rounds passed\.$/m);
    assert.match(stderr, /^FAIL: .* differs from the primary .*`other`\.`t`/m);
    const report = join(out, readdirSync(out)[0] ?? '');
    assert.match(readFileSync(join(report, 'round.txt'), 'utf8'), /^lost write: /m);
    for (const file of ['timeline.html', 'report.json', 'logs/operator.log', 'history-operator'])
      assert.ok(existsSync(join(report, file)), file);
  },
);

slowTest(
  'chaos passes on MySQL 8.4',
  { skip: skipWithout('8.4'), timeout: TIMEOUT_MS },
  async (t) => {
    const { MYSQL_84_DIR = '', PATH = '' } = process.env;
    const { child, ended } = startCli(
      ['chaos', '--sql-only', '--seed=4', '--minutes=2', '--json'],
      {
        PATH: join(MYSQL_84_DIR, 'bin') + delimiter + PATH,
      },
    );
    t.after(() => child.kill('SIGTERM'));
    const { code, stdout, stderr } = await ended;
    assert.equal(code, 0, stderr);
    assert.match(stderr, /programs: MySQL 8\.4/);
    const { faults, operations } = JSON.parse(stdout) as Pick<Totals, 'faults' | 'operations'>;
    assert.notDeepEqual(faults, {});
    for (const type of ['insert', 'generated DDL', 'xa commit', 'event'])
      assert.ok((operations[type]?.ok ?? 0) > 0, stdout);
    assert.match(stderr, /^All members have the same rows: /m);
  },
);
