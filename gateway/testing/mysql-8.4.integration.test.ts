import assert from 'node:assert/strict';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import { GatewayBed } from '../../testing/harness/gateway.ts';
import { skipWithout } from '../../testing/harness/stock-server.ts';
import { outcomeOf, rows, run, value } from './queries.ts';

const OPTIONS = { skip: skipWithout('8.4'), timeout: 400_000 };

test(
  'on MySQL 8.4, a session survives both a switchover and a failover that interrupts a COMMIT',
  OPTIONS,
  async (t) => {
    const { MYSQL_84_DIR = '', PATH = '' } = process.env;
    process.env['PATH'] = join(MYSQL_84_DIR, 'bin') + delimiter + PATH;
    const bed = await GatewayBed.start();
    t.after(() => bed.stop());
    await bed.startGateway(0);
    const connection = await run(
      await bed.connect(),
      'CREATE TABLE visit (id SERIAL PRIMARY KEY, page TEXT)',
      "SET time_zone = '+02:00'",
    );
    assert.match(String(await value(connection, 'SELECT @@version')), /^8\.4\./);

    const inserted = Promise.withResolvers<unknown>();
    await bed.killDuringCommit(() =>
      inserted.resolve(outcomeOf(connection.query("INSERT INTO visit (page) VALUES ('home')"))),
    );
    assert.equal(await inserted.promise, 'ok');

    await bed.switchover();
    await connection.query("INSERT INTO visit (page) VALUES ('cart')");
    assert.deepEqual(await rows(connection, 'SELECT page FROM visit ORDER BY id'), [
      ['home'],
      ['cart'],
    ]);
    assert.equal(await value(connection, 'SELECT @@time_zone'), '+02:00');
  },
);
