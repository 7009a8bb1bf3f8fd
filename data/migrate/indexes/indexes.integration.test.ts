import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import {
  type PlainServer,
  skipWithout,
  startPlainServer,
} from '../../../testing/harness/stock-server.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { migration } from '../copy/testing/pair.ts';
import { catchUp, followFromNow } from '../ddl/testing/following.ts';

const [source, cluster] = await Promise.all([
  startPlainServer(),
  startPlainServer({ options: ['--server-id=2', '--loose-innodb-native-foreign-keys=ON'] }),
]);
after(() => Promise.all([source[Symbol.asyncDispose](), cluster[Symbol.asyncDispose]()]));

const SALES = `CREATE TABLE customer (id INT PRIMARY KEY); INSERT INTO customer VALUES (1);
  CREATE TABLE sale (id INT PRIMARY KEY, customer INT, day INT,
    FOREIGN KEY (customer) REFERENCES customer (id), KEY (day)); INSERT INTO sale VALUES (1, 1, 1)`;
const BY_DAY = 'CREATE INDEX by_day ON sale (customer, day)';
const NEW_KEY = `ALTER TABLE sale DROP FOREIGN KEY sale_ibfk_1;
  ALTER TABLE sale ADD CONSTRAINT buyer FOREIGN KEY (customer) REFERENCES customer (id)`;

/** Scripts for a server on which the index `customer` is implicit, and for one where it is not. */
const SCRIPTS = {
  forward: [
    BY_DAY,
    `${BY_DAY}; CREATE INDEX customer ON sale (day, id)`,
    'CREATE INDEX customer ON sale (customer, day)',
    'ALTER TABLE sale ADD UNIQUE (customer, day)',
    `${NEW_KEY}; ALTER TABLE sale RENAME INDEX buyer TO client`,
    `${NEW_KEY}; ALTER TABLE sale DROP FOREIGN KEY buyer; DROP INDEX buyer ON sale`,
  ],
  back: [
    BY_DAY,
    `${BY_DAY}; DROP INDEX customer ON sale`,
    `${BY_DAY}; DROP INDEX by_day ON sale; ALTER TABLE sale RENAME INDEX customer TO client`,
    `${BY_DAY}; ALTER TABLE sale ALTER INDEX customer INVISIBLE`,
    NEW_KEY,
  ],
};

const linesOn = async (server: PlainServer): Promise<string[]> =>
  String((await server.sql('SHOW CREATE TABLE shop.sale'))[0]?.['Create Table']).split(/,?\n/);

/** @param isLagging whether the whole script has run before its first statement is applied */
async function follows(old: PlainServer, way: string, script: string, isLagging: boolean) {
  await using run = await migration(old, cluster, SALES);
  await run.copy();
  if (way === 'back') await run.turnAround();
  for (const sql of isLagging ? [script] : script.split(';')) {
    await (way === 'back' ? cluster : old).sql(`USE shop; ${sql}`);
    await catchUp(run.direction, run.signal);
    if (!isLagging) assert.deepEqual(await linesOn(cluster), await linesOn(old));
  }
  if (!isLagging) return;
  assert.deepEqual(await run.differences(), []);
  assert.deepEqual((await linesOn(cluster)).sort(), (await linesOn(old)).sort());
}

const CASES = Object.entries(SCRIPTS).flatMap(([way, scripts]) =>
  scripts.map((script) => ({ way, script, name: `${way}: ${script.replaceAll(/\s+/g, ' ')}` })),
);

for (const { way, script, name } of CASES)
  test(`both sides end up with the same indexes, ${name}`, () =>
    follows(source, way, script, script.includes(';')));

for (const series of ['8.0', '8.4'] as const)
  slowTest(
    `matches the implicit indexes of MySQL ${series}`,
    { skip: skipWithout(series) },
    async (t) => {
      await using old = await startPlainServer({ series, gtids: series === '8.4' });
      for (const { way, script, name } of CASES)
        await t.test(name, async () => {
          await follows(old, way, script, false);
          await follows(old, way, script, true);
        });
    },
  );

for (const way of ['forward', 'back'])
  test(`verification corrects an implicit index that an earlier release left different, ${way}`, async () => {
    await using run = await migration(source, cluster, SALES);
    await run.copy();
    for (const server of [source, cluster]) await server.sql(`USE shop; ${BY_DAY}`);
    await (way === 'back' ? run.turnAround() : followFromNow(run.direction, run.signal));
    const reports: string[] = [];
    assert.deepEqual(await run.differences((text) => reports.push(text)), []);
    assert.match(reports.join(), /matched implicit indexes.* INDEX `customer`/);
  });
