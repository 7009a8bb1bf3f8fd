import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { freePorts } from '../../drills/harness/ports.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { slowTest } from '../../testing/tiers.ts';
import { outcomeOf, rows, run, value } from './queries.ts';
import { bed } from './shared-bed.ts';

/*
 * SIGSTOP simulates the loss of a gateway's machine: a stopped gateway neither sends data nor
 * closes connections.
 */

const [port = 0, replacementPort = 0, metricsPort = 0, readPort = 0] = await freePorts(4);
const gateway = () => bed.gateways[0] ?? assert.fail();
const throughLost = async (...statements: string[]) =>
  run(await bed.connect({ port }), ...statements);

before(async () => {
  await Promise.all([
    bed.startGateway(0, { GATEWAY_PORT: String(port), GATEWAY_READ_PORT: String(readPort) }),
    bed.startGateway(1),
  ]);
  await throughLost(
    'CREATE TABLE cell (id INT PRIMARY KEY, n INT)',
    'INSERT INTO cell VALUES (1, 0)',
  );
});

test('the sessions of a frozen gateway lose their locks, and the gateway serves new sessions when it resumes', async () => {
  const holder = await throughLost('BEGIN', 'UPDATE cell SET n = n + 1');
  await bed.asRoot(
    `SET ROLE ALL; CREATE USER dba IDENTIFIED BY 'dba'; GRANT SYSTEM_USER ON *.* TO dba`,
  );
  const dba = await bed.connect({ port, user: 'dba', password: 'dba', database: '' });
  await dba.query("DO GET_LOCK('lost', 0)");
  const reader = await bed.connect({ port: readPort });
  await waitFor('a replica', async () => (await value(reader, 'SELECT @@read_only')) === 1);
  await run(reader, 'BEGIN', 'TABLE cell');
  const replica = await bed.connect({ port: Number(await value(reader, 'SELECT @@port')) });
  // Connect directly to the primary, to show that the other gateway releases the locks even if that
  // gateway has never had a client.
  const direct = await bed.connect({ port: (await bed.primary()).port });
  const admin = await (await bed.primary()).connect('operator');
  const alive =
    "SELECT 1 FROM performance_schema.metadata_locks WHERE object_name LIKE 'holdfast.alive.%'";
  await waitFor('both heartbeats', async () => (await rows(admin, alive)).length === 2);
  await admin.query('SET @limit = @@max_connections, GLOBAL max_connections = 1');
  gateway().kill('SIGSTOP');
  await direct.query('UPDATE cell SET n = n + 10');
  await admin.query('SET GLOBAL max_connections = @limit');
  assert.equal(await value(direct, "SELECT GET_LOCK('lost', 30)"), 1);
  await waitFor(
    'the reader to end',
    async () => (await rows(replica, 'SHOW PROCESSLIST')).length === 1,
  );
  const revocations = bed.operator.context.journal.events.filter(
    ({ code }) => code === 'GATEWAY_LEASE_REVOKED',
  );
  assert.equal(revocations.length, 1);
  assert.match(revocations[0]?.text ?? '', /^gateway-0 stopped sending heartbeats/);
  gateway().kill('SIGCONT');
  assert.equal(await outcomeOf(holder.query('COMMIT')), 'closed');
  const next = await throughLost('UPDATE cell SET n = n + 100', 'DO SLEEP(1)');
  assert.deepEqual(await rows(next, 'SELECT n FROM cell'), [[110]]);
  assert.match(String(await value(next, 'SELECT @@gtid_next')), /:g0_/);
});

slowTest(
  'when a gateway freezes, a global read lock held by one of its sessions is released',
  {},
  async () => {
    await bed.asRoot('GRANT FLUSH_TABLES ON *.* TO shop');
    const other = await bed.connect();
    await other.query('DO 1');
    await throughLost('FLUSH TABLES WITH READ LOCK');
    gateway().kill('SIGSTOP');
    assert.equal(await outcomeOf(other.query('UPDATE cell SET n = 0')), 'ok');
    gateway().kill('SIGCONT');
  },
);

test("a gateway that resumes after a freeze does not mistake a commit made through its replacement for its own session's commit", async (t) => {
  const lost = gateway();
  t.after(() => lost.kill('SIGKILL'));
  const holder = await throughLost();
  const tag = await value(holder, 'SELECT @@gtid_next');
  await run(holder, 'BEGIN', 'INSERT INTO cell VALUES (2, 0)');
  using root = await (await bed.primary()).connectAsRoot();
  const count = (state: string) =>
    value(
      root,
      `SELECT COUNT(*) FROM performance_schema.processlist WHERE user = 'shop' AND state LIKE '${state}'`,
    );
  await root.query('FLUSH TABLES WITH READ LOCK');
  const commit = outcomeOf(holder.query('COMMIT'));
  await waitFor('the commit to wait', async () => (await count('%commit lock')) === 1);
  lost.kill('SIGSTOP');
  await waitFor('its session to end', async () => (await count('%commit lock')) === 0, 60_000);
  await root.query('UNLOCK TABLES');

  const env = { GATEWAY_PORT: String(replacementPort), METRICS_PORT: String(metricsPort) };
  await bed.startGateway(0, env);
  await waitFor('the replacement to use the tag', async () => {
    const connection = await bed.connect({ port: replacementPort });
    if ((await value(connection, 'SELECT @@gtid_next')) !== tag) return false;
    await connection.query('INSERT INTO cell VALUES (3, 0)');
    return true;
  });
  await bed.fail('SIGKILL');
  lost.kill('SIGCONT');
  assert.equal(await commit, 'closed');
  assert.deepEqual(await rows(await throughLost(), 'SELECT id FROM cell'), [[1], [3]]);
});
