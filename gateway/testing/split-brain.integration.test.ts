import assert from 'node:assert/strict';
import { after, before, test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../common/mysql-client/index.ts';
import { EPOCH_LEASE_MS } from '../../common/mysql-client/topology/epoch-lease.ts';
import { membersText } from '../../common/mysql/members.ts';
import { promisedEpochHost, USERS } from '../../common/names.ts';
import { freePorts } from '../../drills/harness/ports.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { Link } from '../../platform/local/links/link.ts';
import { GatewayBed } from '../../testing/harness/gateway.ts';
import { promote } from '../../testing/harness/promote.ts';
import { TEST_PASSWORDS } from '../../testing/harness/servers.ts';
import { outcomeOf, rows, run, value } from './queries.ts';

/* Gateway 0 and a Node.js client are in the primary's zone, and reach the replicas through links. */

const bed = await GatewayBed.start();
const [port = 0, readPort = 0, metricsPort = 0, ...linkPorts] = await freePorts(5);
const primary = await bed.primary();
const replicas = bed.cluster.members.filter((one) => one !== primary);
const linked = replicas.map(({ name, host, adminPort }, index) => ({
  name,
  host,
  adminPort,
  port: linkPorts[index] ?? 0,
}));
const links = await Promise.all(replicas.map((one, at) => Link.open(linkPorts[at] ?? 0, one.port)));
const members = [primary, ...linked];
const account = { user: USERS.service, password: TEST_PASSWORDS.service, database: 'holdfast' };
const db = connect({ members, ...account });
const withoutReplicas = connect({ members: [primary], ...account });
const readiness = async () => (await fetch(`http://127.0.0.1:${metricsPort}/readyz`)).status;

before(async () => {
  await Promise.all([
    bed.startGateway(0, {
      MYSQL_MEMBERS: membersText(members),
      GATEWAY_PORT: String(port),
      GATEWAY_READ_PORT: String(readPort),
      GATEWAY_STALE_READ_SECONDS: '0',
      METRICS_PORT: String(metricsPort),
    }),
    bed.startGateway(1),
  ]);
  await run(
    await bed.connect(),
    'CREATE TABLE flag (id INT PRIMARY KEY, enabled INT)',
    'INSERT INTO flag VALUES (1, 0), (3, 0), (5, 0)',
  );
  await bed.asRoot(`SET ROLE ALL; GRANT SELECT ON shop.* TO ${USERS.service}`);
  await db.migrate([], {
    account: { user: USERS.migration, password: TEST_PASSWORDS.migration, database: 'holdfast' },
    signal: AbortSignal.timeout(60_000),
  });
});

after(async () => {
  await Promise.all([db.close(), withoutReplicas.close()]);
  await Promise.all(links.map((link) => link.close()));
  await bed.stop();
});

async function cutOffReplicas(t: TestContext) {
  const heal = () => links.forEach((link) => link.mend());
  t.after(heal);
  for (const link of links) link.cut();
  await waitFor('the client to lose the replicas', () => db.topology.lastResort().length === 0);
  return heal;
}

const READ = 'SELECT enabled FROM shop.flag WHERE id = 3';

test('clients that reach only the primary get its results while a replica acknowledges its commits', async (t) => {
  await cutOffReplicas(t);
  assert.equal(await value(await bed.connect({ port }), READ), 0);
  assert.deepEqual(await db.read(READ), [{ enabled: 0 }]);
  assert.deepEqual(await withoutReplicas.read(READ), [{ enabled: 0 }]);
  assert.deepEqual((await db.transaction((tx) => tx.query(READ))).result, [{ enabled: 0 }]);
  assert.equal(await readiness(), 200);
});

test('clients that are cut off with the primary get no result from it after a failover, and continue on its successor', async (t) => {
  const heal = await cutOffReplicas(t);
  const session = async () => run(await bed.connect({ port }), 'DO 1');
  const [locking, streaming, naming, updating, deleting, failing] = await Promise.all([
    session(),
    session(),
    session(),
    session(),
    session(),
    session(),
  ]);
  const reader = await bed.connect({ port: readPort });
  await waitFor(
    'the reader to use the primary',
    async () => (await value(reader, 'SELECT @@port')) === primary.port,
  );

  // Fail over as an operator that cannot reach the primary would.
  const connected = await run(await bed.connect(), 'DO 1');
  await bed.operator.stop();
  for (const replica of replicas)
    await replica.run(
      "STOP REPLICA IO_THREAD FOR CHANNEL ''",
      `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${promisedEpochHost(2)}' FOR CHANNEL 'epoch'`,
    );
  await sleep(2 * EPOCH_LEASE_MS);
  const afterPromise = value(connected, 'SELECT @@port');
  await promote(replicas[0] ?? assert.fail(), replicas.slice(1), 2);
  assert.equal(await afterPromise, replicas[0]?.port, 'a promise ends the confirmations');
  const other = await run(
    await bed.connect(),
    'UPDATE flag SET enabled = 1',
    'INSERT INTO flag VALUES (2, 1)',
    'DELETE FROM flag WHERE id = 5',
    'CREATE TABLE added (id INT PRIMARY KEY)',
    "DO GET_LOCK('job', 0)",
  );

  const seenInTransaction: unknown[] = [];
  const results = Promise.all([
    value(locking, `${READ} FOR UPDATE`),
    value(streaming, "SELECT enabled, REPEAT('x', 200000) FROM flag WHERE id >= 3"),
    value(naming, "SELECT GET_LOCK('job', 0)"),
    outcomeOf(updating.query('UPDATE flag SET enabled = 0 WHERE id = 1')),
    outcomeOf(deleting.query('DELETE FROM flag WHERE id = 2')),
    outcomeOf(failing.query('TABLE added')),
  ]);
  const transaction = db.transaction(
    async (tx) => void seenInTransaction.push(...(await tx.query(READ))),
    { signal: AbortSignal.timeout(60_000) },
  );
  await waitFor(
    'the self-test to fail',
    async () => !(await fetch(`http://127.0.0.1:${metricsPort}/selftest`)).ok,
  );
  // This takes longer than the read port may lag.
  const signal = AbortSignal.timeout(2500);
  await Promise.all(
    [READ, 'SELECT (SELECT id FROM shop.flag WHERE id >= 3)'].flatMap((sql) =>
      [db, withoutReplicas].map((client) =>
        assert.rejects(client.read(sql, [], { signal }), { name: 'TimeoutError' }),
      ),
    ),
  );
  const onReadPort = value(reader, READ);
  await waitFor('the gateway to leave service', async () => (await readiness()) === 503);

  heal();
  assert.deepEqual(await results, [1, 1, 0, 'ok', 'ok', 'ok']);
  assert.deepEqual(await rows(other, 'TABLE flag'), [
    [1, 0],
    [3, 1],
  ]);
  assert.equal(await onReadPort, 1);
  await transaction;
  assert.deepEqual(seenInTransaction, [{ enabled: 1 }]);
  await waitFor('the gateway to return to service', async () => (await readiness()) === 200);
});
