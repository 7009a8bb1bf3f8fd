import assert from 'node:assert/strict';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { purgeBinlogs, takeDown, textsOf } from '../harness/cluster.ts';
import { sharedCluster } from './fixtures/test-bed.ts';

const test = sharedCluster();

const prepare = (xid: string, statement: string): readonly string[] => [
  `XA START '${xid}'`,
  statement,
  `XA END '${xid}'`,
  `XA PREPARE '${xid}'`,
];

// A related report in another project: https://github.com/mariadb-corporation/wsrep-API/issues/40
test('a prepared XA transaction can be committed after a failover', async (bed) => {
  await bed.run(
    bed.primary,
    'CREATE TABLE shop.payment (id INT PRIMARY KEY)',
    ...prepare('pay', 'INSERT INTO shop.payment VALUES (1)'),
  );
  await bed.failOver();
  await bed.run(bed.primary, "XA COMMIT 'pay'");
  await bed.assertEverywhere('SELECT * FROM shop.payment', [[1]]);
});

// A related change in another project: https://github.com/percona/percona-xtrabackup/pull/689
test('a prepared XA transaction survives a re-seed', async (bed) => {
  const [replica] = bed.replicas;
  await bed.run(
    bed.primary,
    'CREATE TABLE shop.refund (id INT PRIMARY KEY)',
    ...prepare('refund', 'INSERT INTO shop.refund VALUES (1)'),
  );
  await bed.replaceDisk(replica);
  await bed.switchOver(replica);
  await bed.run(replica, "XA COMMIT 'refund'");
  await bed.acceptsWrites();
  await bed.assertEverywhere('SELECT * FROM shop.refund', [[1]]);
});

// A related report in another project: https://github.com/percona/percona-xtrabackup/pull/689. In
// this test, the prepared XA transaction is on the recipient of the CLONE.
test('re-seeds an errant replica that holds a prepared XA transaction', async (bed) => {
  const [replica] = bed.replicas;
  await bed.run(
    bed.primary,
    'CREATE TABLE shop.transfer (id INT PRIMARY KEY)',
    ...prepare('transfer', 'INSERT INTO shop.transfer VALUES (1)'),
  );
  await bed.replicated();
  await bed.reseeds(replica, () =>
    bed.run(
      replica,
      'SET GLOBAL super_read_only = OFF',
      'CREATE DATABASE stray',
      'SET GLOBAL super_read_only = ON',
    ),
  );
  await bed.run(bed.primary, "XA COMMIT 'transfer'");
  await bed.acceptsWrites();
});

// A related report in another project: https://github.com/signal18/replication-manager/issues/534
test('transactions with tagged GTIDs survive a failover, and are not mistaken for errant transactions', async (bed) => {
  const { primary } = bed;
  const uuid = await bed.rows(primary, 'SELECT @@server_uuid');
  await bed.run(
    primary,
    "SET gtid_next = 'AUTOMATIC:batch'",
    'CREATE TABLE shop.tagged (id INT PRIMARY KEY)',
    'INSERT INTO shop.tagged VALUES (1)',
  );
  await bed.failOver();
  await bed.settle();
  assert.deepEqual(await bed.rows(bed.primary, 'SELECT * FROM shop.tagged'), [[1]]);
  assert.deepEqual(await bed.rows(primary, 'SELECT @@server_uuid'), uuid);
});

// A related report in another project: https://github.com/go-mysql-org/go-mysql/issues/1127
test('replicates an update whose row images exceed max_allowed_packet', async (bed) => {
  const { primary } = bed;
  await bed.run(
    primary,
    'CREATE TABLE shop.file (id INT PRIMARY KEY, version INT, body LONGBLOB)',
    "INSERT INTO shop.file VALUES (1, 1, AES_ENCRYPT(REPEAT('x', 40000000), 'key'))",
    'UPDATE shop.file SET version = 2',
  );
  await bed.acceptsWrites();
  await bed.settle();
  assert.equal(bed.primary.name, primary.name);
  await bed.assertEverywhere('SELECT version, LENGTH(body) FROM shop.file', [[2, 40_000_016]]);
  await bed.run(primary, 'DROP TABLE shop.file');
});

// A related report in another project: https://github.com/cybozu-go/moco/issues/731
test('if one replica needs binary logs that the other has purged, the operator refuses to fail over and explains why; writes resume when the primary returns', async (bed) => {
  const { primary } = bed;
  const [current, lagging] = bed.replicas;
  await bed.withoutOperator(async () => {
    await bed.run(lagging, "STOP REPLICA IO_THREAD FOR CHANNEL ''");
    await bed.acceptsWrites();
    await purgeBinlogs(current);
    await takeDown(bed.cluster, primary);
  });
  const refusal = new RegExp(`no longer in its binary logs.*Start ${primary.name}, even if`);
  await waitFor('the refusal', () => refusal.test(textsOf(bed.operator)), STRICT);
  bed.cluster.down.clear();
  await bed.acceptsWrites();
});
