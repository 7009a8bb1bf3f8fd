import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { temporaryDirectory } from '../harness/directory.ts';
import { runFile } from './mysql-test.ts';
import { testProgram } from './package.ts';
import { loginOptions, outcomeOf, Servers } from './servers.ts';

/*
 * Runs MySQL's own tests on a stock server and through the gateway. The two .txt files in this
 * directory list the tests to run. A listed test needs only an application account's privileges,
 * and connects only to the server address that it is given.
 */

const KEYLESS = /Replicas can misapply this in a keyless table/;

/** The known differences by test: the reason, and a pattern for the first output that differs. */
const DIFFERENCES: Readonly<Record<string, readonly [reason: string, sign: RegExp]>> = {
  ctype_binary: ['SOURCE_POS_WAIT() needs a channel name on a member', /Multiple channels exist/],
  get_diagnostics: [
    'error 1235 for conditions that the gateway has overwritten',
    /cannot restore the previous statement's conditions/,
  ],
  insert_update: ['error 1235 for an update of a keyless TEXT table through a view', KEYLESS],
  temp_table: [
    'temporary MEMORY tables are InnoDB, where a member alone refuses them',
    /engine=heap/,
  ],
  test_skip_metadata: [
    'optional result set metadata is not offered',
    /CLIENT_OPTIONAL_RESULTSET_METADATA/,
  ],
  test_wl13128: ['no warning for the deprecated CLIENT_NO_SCHEMA', /mysql_warning_count/],
  test_wl14839: [
    "TLS ends at the gateway, so the member lacks the client's server name",
    /Tls_sni_server_name/,
  ],
  update: ['error 1235 for a keyless TEXT column that is set from an assigned column', KEYLESS],
};

/** Lines to ignore: session status counters include the gateway's statements, and ports differ. */
const VOLATILE = /^(?:(?:Handler|Sort|Com)_\w+\t\d+$|connect )/;
const LOST = /Lost connection|server has gone away/g;

const namesIn = (file: string): readonly string[] =>
  readFileSync(join(import.meta.dirname, file), 'utf8')
    .trim()
    .split(/\s+/);
const linesOf = (output: string): readonly string[] =>
  output.split('\n').filter((line) => !VOLATILE.test(line));

const clientTest = await testProgram('mysql_client_test');
const servers = await Servers.start();
after(() => servers.stop());

for (const name of namesIn('mysql_client_test.txt'))
  test(`mysql_client_test ${name}`, async (t) => {
    const { stock, gateway } = await servers.run((port) => {
      const cwd = temporaryDirectory('holdfast-client-test-');
      const options = [...loginOptions(port), `--socket=${join(cwd, 'none')}`, `--vardir=${cwd}`];
      return outcomeOf([...clientTest, ...options, name], {
        cwd,
        signal: t.signal,
        env: { MYSQL_TMP_DIR: cwd },
      });
    });
    const [reason, sign] = DIFFERENCES[name] ?? [];
    assert.ok(stock.hasPassed, `On the stock server: ${stock.output}`);
    assert.equal(gateway.hasPassed, sign === undefined, gateway.output);
    if (sign === undefined) return;
    assert.match(gateway.output, sign);
    t.diagnostic(`Differs: ${reason}`);
  });

for (const name of namesIn('mysql-test.txt'))
  test(`mysql-test ${name}`, async (t) => {
    const { stock, gateway } = await servers.run((port) => runFile(name, port, t.signal));
    assert.ok(stock.hasPassed, `On the stock server: ${stock.output.slice(0, 500)}`);
    assert.ok(gateway.hasPassed, gateway.output.slice(0, 500));
    assert.deepEqual(gateway.output.match(LOST), stock.output.match(LOST));
    const actual = linesOf(gateway.output);
    const expected = linesOf(stock.output);
    const [reason, sign] = DIFFERENCES[name] ?? [];
    if (sign === undefined) assert.deepEqual(actual, expected);
    else {
      assert.match(actual.find((line, index) => line !== expected[index]) ?? '', sign);
      t.diagnostic(`Differs: ${reason}`);
    }
  });
