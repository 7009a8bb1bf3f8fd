import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { writeInto } from '../harness/cluster.ts';
import { sharedCluster } from './fixtures/test-bed.ts';

const test = sharedCluster();

// https://github.com/openark/orchestrator/issues/1312
test('fails over while open read transactions block replicated DDL on both replicas', async (bed) => {
  await bed.run(bed.primary, 'CREATE TABLE shop.report (id INT PRIMARY KEY)');
  await bed.replicated();
  for (const replica of bed.replicas) await bed.hold(replica, 'BEGIN', 'SELECT * FROM shop.report');
  await bed.run(
    bed.primary,
    'ALTER TABLE shop.report ADD total INT',
    'INSERT INTO shop.report VALUES (1, 42)',
  );
  await bed.failOver();
  assert.deepEqual(await bed.rows(bed.primary, 'SELECT * FROM shop.report'), [[1, 42]]);
});

// https://github.com/percona/percona-xtrabackup/pull/610
test('fails over while a dump holds the global read lock on a replica', async (bed) => {
  await bed.hold(bed.replicas[0], 'FLUSH LOCAL TABLES WITH READ LOCK');
  await bed.acceptsWrites();
  await bed.failOver();
});

// https://github.com/percona/percona-server/pull/2830
test('fails over while a backup tool holds the backup lock on a replica', async (bed) => {
  await bed.hold(bed.replicas[0], 'LOCK INSTANCE FOR BACKUP');
  await bed.run(bed.primary, 'CREATE TABLE shop.during_backup (id INT PRIMARY KEY)');
  await bed.acceptsWrites();
  await bed.failOver();
});

// https://github.com/signal18/replication-manager/issues/258
test('a global read lock on the primary causes no failover and blocks no switchover', async (bed) => {
  const { primary } = bed;
  const [target] = bed.replicas;
  await bed.acceptsWrites();
  await bed.hold(primary, 'FLUSH LOCAL TABLES WITH READ LOCK');
  // Wait longer than any of the operator's failure detection timeouts, so that a false failover
  // would have begun.
  await sleep(4000);
  assert.equal(bed.primary.name, primary.name);
  await bed.switchOver(target);
  await bed.acceptsWrites();
});

// https://github.com/cybozu-go/moco/issues/787
// https://github.com/signal18/replication-manager/issues/1815
test('a forced switchover succeeds although the old primary must roll back a large open transaction', async (bed) => {
  const { primary } = bed;
  const [target] = bed.replicas;
  await bed.run(primary, 'CREATE TABLE shop.bulk (id INT PRIMARY KEY, code CHAR(36), KEY (code))');
  await bed.hold(
    primary,
    'SET cte_max_recursion_depth = 1000000',
    'BEGIN',
    `INSERT INTO shop.bulk
    WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 60000)
    SELECT id, UUID() FROM n`,
  );
  await assert.rejects(bed.switchOver(target), { code: 'LONG_WRITER' });
  await bed.switchOver(target, 'yes');
  await bed.run(target, "INSERT INTO shop.bulk VALUES (1, 'after')");
  await bed.acceptsWrites();
  await bed.settle();
  assert.deepEqual(await bed.rows(primary, 'SELECT * FROM shop.bulk'), [[1, 'after']]);
});

// The open transaction holds a metadata lock on the replica, which can block CLONE from replacing
// the replica's data. For a similar problem, see
// https://github.com/openark/orchestrator/issues/1312.
test('re-seeds a replica on which a read transaction is open', async (bed) => {
  const [replica] = bed.replicas;
  await bed.run(bed.primary, 'CREATE TABLE shop.export (id INT PRIMARY KEY)');
  await bed.replicated();
  // Write a conflicting row on the replica, so that replication fails and the operator re-seeds the
  // replica. Turn binary logging off: for a logged write, the operator would first restart the
  // replica to save the transaction. Do not write as root: the operator would then wait for an
  // administrator's consent to discard the row.
  await writeInto(replica, 'SET sql_log_bin = 0', 'INSERT INTO shop.export VALUES (1)');
  await bed.hold(replica, 'BEGIN', 'SELECT * FROM holdfast.probe');
  await bed.reseeds(replica, () => bed.run(bed.primary, 'INSERT INTO shop.export VALUES (1)'));
});
