import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { after, before, test } from 'node:test';
import { USERS } from '../../common/names.ts';
import { applierOn } from '../../data/migrate/access/applier.ts';
import { testRoundTrip } from '../../data/migrate/access/testing/round-trip.ts';
import { clusterServer } from '../../data/migrate/server.ts';
import { MigrationSession } from '../../data/migrate/session.ts';
import type { Databases, Wanted } from '../../platform/maintenance/databases/adapter.ts';
import { createDatabase } from '../../platform/maintenance/databases/create.ts';
import { GatewayBed } from '../harness/gateway.ts';
import { TEST_PASSWORDS } from '../harness/servers.ts';
import { skipWithout, startPlainServer } from '../harness/stock-server.ts';

let bed: GatewayBed;
before(async () => {
  bed = await GatewayBed.start();
  await bed.startGateway(0);
});
after(() => bed.stop());

const home: Databases = {
  store: { read: () => Promise.resolve(undefined), write: () => Promise.resolve() },
  async primary() {
    const { host, port } = await bed.primary();
    return {
      address: { host, port, followsFailovers: false },
      login: {
        user: USERS.operator,
        password: TEST_PASSWORDS.operator,
        allowPublicKeyRetrieval: true,
      },
      connect: (signal) => connect({ host, port, signal }),
    };
  },
};
const server = clusterServer(home.primary);

async function assertOnlyTheApplierWrites(signal: AbortSignal): Promise<void> {
  const create = (wanted: Partial<Wanted>) =>
    createDatabase(home, { database: 'blog', user: 'blog', isDeclared: false, ...wanted });
  await assert.rejects(create({ database: 'my_shop' }), /my_shop is being migrated/);
  await assert.rejects(
    create({ access: ['my_shop'], isDeclared: true }),
    /my_shop is being migrated/,
  );
  await assert.rejects(create({ role: 'admin' }), /a database is being migrated/);
  await create({});
  await bed.asRoot('DROP DATABASE blog; DROP USER blog');

  using applier = await MigrationSession.open(await applierOn(server, ['my_shop'], signal), signal);
  await applier.query('CREATE DEFINER = root@localhost VIEW my_shop.own AS SELECT 1');
  await assert.rejects(applier.query('CREATE TABLE shop.t (id INT)'), { errno: 1142 });
  await bed.switchover();
  await assert.rejects(applier.query('DO 1'), { name: 'Unavailable' });
}

for (const series of ['8.0', '8.4', '9.7'] as const)
  test(
    `accounts migrated from MySQL ${series} can log in through the gateway`,
    { skip: skipWithout(series) },
    async (t) => {
      await using source = await startPlainServer({ series });
      const cluster = { server, port: bed.port, sql: (sql: string) => bed.asRoot(sql) };
      await testRoundTrip(t, source, cluster, () => assertOnlyTheApplierWrites(t.signal));
    },
  );
