import assert from 'node:assert/strict';
import { after, test, type TestContext } from 'node:test';
import {
  type PlainServer,
  skipWithout,
  startPlainServer,
} from '../../../testing/harness/stock-server.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { migration } from '../copy/testing/pair.ts';
import { CURSOR, type Cursor } from '../cursor.ts';
import { contentOf } from '../ddl/testing/content.ts';
import { catchUp } from '../ddl/testing/following.ts';
import { MigrationSession } from '../session.ts';
import { refuseDdlSince } from '../verify/recheck.ts';
import { verify } from '../verify/verify.ts';
import { requestRecopy } from './job.ts';
import { followAndRecopy } from './recopy.ts';
import { RecopyWriter } from './writer.ts';

const NATIVE = '--loose-innodb-native-foreign-keys=ON';
const [source, cluster] = await Promise.all([
  startPlainServer({ options: [NATIVE] }),
  startPlainServer({ options: [NATIVE, '--server-id=2'] }),
]);
after(() => Promise.all([source[Symbol.asyncDispose](), cluster[Symbol.asyncDispose]()]));

const SHOP = `CREATE TABLE customer (id INT PRIMARY KEY); CREATE TABLE log (id INT);
  CREATE TABLE sale (id INT PRIMARY KEY, customer INT, n INT, FOREIGN KEY (customer) REFERENCES customer (id));
  CREATE TABLE line (sale INT, FOREIGN KEY (sale) REFERENCES sale (id) ON DELETE CASCADE ON UPDATE CASCADE);
  CREATE TRIGGER logged AFTER INSERT ON sale FOR EACH ROW INSERT INTO log VALUES (NEW.id);
  CREATE VIEW sales AS SELECT id FROM sale; INSERT INTO customer VALUES (1), (2);
  INSERT INTO sale VALUES (1, 1, 0), (2, 2, 0), (3, 1, 0); INSERT INTO line VALUES (1), (2)`;
const LOSE_ROW = 'DELETE FROM sale WHERE id = 3';
const HIT_ROW = 'BEGIN; DELETE FROM log; UPDATE sale SET n = n + 1; COMMIT';

async function copied(old = source, isBack = false) {
  const run = await migration(old, cluster, SHOP);
  await run.copy();
  if (isBack) await run.turnAround();
  const [origin, destination] = isBack ? [cluster, old] : [old, cluster];
  return {
    ...run,
    write: (sql: string) => origin.sql(`USE shop; ${sql}`),
    damage: (sql: string) => destination.sql(`USE shop; ${sql}`),
    request: (name: string, id = name) =>
      requestRecopy(run.direction, id, [{ database: 'shop', name }], run.signal),
    /** Runs a follower until the recopy ends, or `stop` is aborted. @returns the copied tables */
    async recopy(stop = new AbortController()): Promise<string> {
      const names: string[] = [];
      await followAndRecopy(run.direction, {
        signal: AbortSignal.any([stop.signal, run.signal]),
        onLag() {},
        onProgress() {},
        onCursor: ({ recopy }: Cursor) => recopy ?? stop.abort(),
        log: (text) => names.push(...(/(?<=^copied again: ).*/.exec(text) ?? [])),
      }).catch((error: Error) => assert.ok(stop.signal.aborted, error));
      return names.join().replaceAll(/`shop`\.|`/g, '');
    },
    async assertEqual(): Promise<void> {
      await catchUp(run.direction, run.signal);
      using from = await origin.connect();
      using to = await destination.connect();
      assert.deepEqual(await contentOf(to, 'shop'), await contentOf(from, 'shop'));
    },
  };
}

/** The change on the destination, the later writes on the origin, and the tables that are copied. */
const CASES: Readonly<Record<string, readonly [string, string, string]>> = {
  'other rows, indexes and triggers': [
    `${LOSE_ROW}; CREATE UNIQUE INDEX u ON sale (id, n); DROP TRIGGER logged`,
    'DELETE FROM sale WHERE id = 2',
    'sale',
  ],
  'a duplicate row, and then a new child': [
    'DROP TRIGGER logged; INSERT INTO sale VALUES (4, 2, 9)',
    'INSERT INTO sale VALUES (4, 1, 0); INSERT INTO line VALUES (4); UPDATE sale SET customer = 1; DELETE FROM customer WHERE id = 2',
    'sale',
  ],
  'a missing row, and then a cascade': [
    LOSE_ROW,
    `${HIT_ROW}; DELETE FROM sale WHERE id = 2`,
    'sale, line',
  ],
  'a missing row, and then a change to a cascaded row': [
    LOSE_ROW,
    `${HIT_ROW}; UPDATE sale SET id = 7 WHERE id = 2; DELETE FROM line WHERE sale = 7`,
    'sale, line',
  ],
  'a missing row, and then a new name': [
    LOSE_ROW,
    `${HIT_ROW}; DROP VIEW sales; RENAME TABLE sale TO deal`,
    'sale, deal',
  ],
  'DDL that fails': [
    'ALTER TABLE sale ADD x TEXT',
    `ALTER TABLE sale ADD x INT; ${HIT_ROW}`,
    'sale',
  ],
  'a volatile default': ['DO 0', 'ALTER TABLE sale ADD x BIGINT DEFAULT (CONNECTION_ID())', 'sale'],
  'no table': [
    'SET foreign_key_checks = 0; DROP TABLE sale',
    `${HIT_ROW}; DROP TRIGGER logged`,
    'sale',
  ],
};

async function runCases(t: TestContext, old: PlainServer, isBack: boolean): Promise<void> {
  for (const [name, [damage, writes, tables]] of Object.entries(CASES))
    await t.test(`${isBack ? 'source' : 'cluster'} with ${name}`, async () => {
      await using run = await copied(old, isBack);
      await run.damage(damage);
      await run.write(writes);
      await run.request('sale');
      assert.equal(await run.recopy(), tables);
      await run.assertEqual();
      // The foreign key of the child must refer to the new table.
      await run.write(`DELETE FROM ${tables.includes('deal') ? 'deal' : 'sale'}`);
      await run.assertEqual();
    });
}

test('copies a table again', (t) => runCases(t, source, false));

slowTest('copies a table again from and to MySQL 8.0', { skip: skipWithout('8.0') }, async (t) => {
  await using old = await startPlainServer({ series: '8.0', gtids: false });
  for (const isBack of [false, true]) await runCases(t, old, isBack);
});

test('a follower that stops names the table, and a recopy of an unrelated table deletes nothing', async () => {
  await using run = await copied();
  await run.damage(LOSE_ROW);
  await run.write(HIT_ROW);
  const remedy = /run npx holdfast migrate recopy shop.sale and/;
  await assert.rejects(catchUp(run.direction, run.signal), remedy);
  for (const name of ['missing', 'sales'])
    await assert.rejects(run.request(name), /not a table of shop/);
  await run.request('log');
  await assert.rejects(run.recopy(), remedy);
  assert.equal((await cluster.sql('TABLE shop.log')).length, 3);
  await assert.rejects(verify(run.direction, { signal: run.signal, report() {} }), /not complete/);

  using stale = new RecopyWriter(run.direction.destination, run.signal);
  await stale.claim();
  await run.request('sale');
  assert.equal(await run.recopy(), 'log, sale');
  await run.assertEqual();
  await run.request('sale', 'later');
  await assert.rejects(stale.job(), /taken over/);
});

slowTest(
  'a recopy can be interrupted after each of its writes',
  { timeout: 600_000 },
  async (t) => {
    const execute = Reflect.get(MigrationSession.prototype, 'query');
    for (let writes = 1, isDone = false; !isDone; writes += 1) {
      await using run = await copied();
      await run.damage(LOSE_ROW);
      await run.request('sale');
      const stop = new AbortController();
      const position = () => cluster.sql('SELECT @@gtid_executed').then(JSON.stringify);
      const seen = new Set([await position()]);
      // The statements still run on the server. This only chooses the moment to stop.
      const spy = t.mock.method(
        MigrationSession.prototype,
        'query',
        async function (this: MigrationSession, sql: string) {
          if (sql.includes('RELEASE_LOCK') && seen.add(await position()).size > writes)
            stop.abort();
          return execute.call(this, sql);
        },
      );
      await run.recopy(stop);
      spy.mock.restore();
      isDone = (await CURSOR.read(run.session))?.value.recopy === undefined;
      if (isDone) assert.ok(writes > 8);
      else await assert.rejects(refuseDdlSince(run.session, 'sale'), /not complete/);
      await run.write(`${HIT_ROW}; INSERT INTO sale VALUES (4, 1, 0); INSERT INTO line VALUES (4);
      DELETE FROM sale WHERE id = 2; DELETE FROM customer WHERE id = 2; ALTER TABLE sale ADD x INT`);
      await run.recopy();
      await run.assertEqual();
    }
  },
);
