import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import {
  COPY_CONNECTOR_J,
  GO,
  GO_DRIVER,
  installed,
  JDK,
  MAVEN,
  missingToolchains,
  type Toolchain,
} from '../../drills/gateway/toolchains.ts';
import { SHOP } from '../harness/gateway.ts';
import { outcomeOf, Servers } from './servers.ts';

const GO_PACKAGE = 'github.com/go-sql-driver/mysql';
/** These tests are skipped because they connect to an address other than the server's. */
const GO_SKIPPED = 'TestConnectorReturnsTimeout|TestUnixSocketAuthFail';

const EXPORT = `WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 999)
  SELECT 1000 * a.n + b.n AS id, REPEAT('x', 1000) FROM s a, s b WHERE a.n < 200 ORDER BY id`;

const servers = await Servers.start();
after(() => servers.stop());

async function needing(...toolchains: readonly Toolchain[]) {
  const missing = await missingToolchains(toolchains);
  return { timeout: 600_000, skip: missing.length > 0 && `needs ${missing.join('; ')}` };
}
const withGo = await needing(GO);
const withJava = await needing(JDK, MAVEN);

const install = (t: TestContext, ...commands: readonly (readonly string[])[]): Promise<string> =>
  installed({ note: (text) => t.diagnostic(text), signal: t.signal }, { title: t.name, commands });

const resultsIn = (output: string): readonly string[] => output.match(/^--- \w+: \w+/gm) ?? [];

test(
  "go-sql-driver's test suite has the same results through the gateway, except for TestTLS",
  withGo,
  async (t) => {
    const cwd = await install(
      t,
      ['go', 'mod', 'init', 'suite'],
      ['go', 'get', '-t', GO_DRIVER],
      ['go', 'test', '-vet=off', '-c', '-o', 'suite', GO_PACKAGE],
    );
    const outputs = await servers.run(async (port) => {
      const env = {
        MYSQL_TEST_PROT: 'tcp',
        MYSQL_TEST_ADDR: `${SHOP.host}:${port}`,
        MYSQL_TEST_USER: SHOP.user,
        MYSQL_TEST_PASS: SHOP.password,
        MYSQL_TEST_DBNAME: 'test',
      };
      const { output } = await outcomeOf(
        [join(cwd, 'suite'), '-test.v', `-test.skip=${GO_SKIPPED}`],
        { env, signal: t.signal },
      );
      assert.match(output, /^(?:PASS|FAIL)$/m);
      return output;
    });
    const stock = resultsIn(outputs.stock);
    const gateway = resultsIn(outputs.gateway);
    const others = stock.filter((line) => !line.includes('PASS:'));
    t.diagnostic(
      `${stock.length - others.length} pass on the stock server. Others: ${others.join(' ')}`,
    );
    assert.ok(stock.includes('--- PASS: TestCRUD'));
    // TestTLS fails because it reads `Ssl_cipher`, which describes the gateway's connection to the
    // member, and these members have no TLS.
    const expected = stock.map((line) => line.replace(/PASS(?=: TestTLS$)/, 'FAIL'));
    assert.match(outputs.gateway, /no Cipher/);
    assert.deepEqual(gateway.toSorted(), expected.toSorted());
  },
);

test(
  'Connector/J, limited to a 96 MB Java heap, reads a 200 MB result through a server-side cursor',
  withJava,
  async (t) => {
    const jars = await install(t, COPY_CONNECTOR_J);
    const java = [
      'java',
      '-Xmx96m',
      '-cp',
      join(jars, '*'),
      join(import.meta.dirname, 'Export.java'),
    ];
    const read = (hasCursor: boolean) =>
      servers.run(async (port) => {
        const url = `jdbc:mysql://${SHOP.user}:${SHOP.password}@${SHOP.host}:${port}/test?useCursorFetch=${hasCursor}`;
        return (await outcomeOf([...java, url, EXPORT], { signal: t.signal })).output;
      });
    const whole = '200000 rows, 200000000 bytes\n';
    assert.deepEqual(await read(true), { stock: whole, gateway: whole });
    assert.match((await read(false)).stock, /heap space|OutOfMemoryError/);
  },
);
