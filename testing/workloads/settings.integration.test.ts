import assert from 'node:assert/strict';
import { USERS } from '../../common/names.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { anotherPrimary, takeDown } from '../harness/cluster.ts';
import { startMembers } from '../harness/servers.ts';
import { sharedCluster, type TestBed } from './fixtures/test-bed.ts';

const test = sharedCluster();

/** Switches over with an operator whose sessions inherit these global values. */
async function switchOverWith(
  bed: TestBed,
  values: Readonly<Record<string, string>>,
): Promise<void> {
  const setAll = async (valueOf: (name: string) => string | undefined): Promise<void> => {
    const assignments = Object.keys(values).map((name) => `GLOBAL ${name} = ${valueOf(name)}`);
    for (const member of bed.cluster.members) await bed.run(member, `SET ${assignments.join()}`);
  };
  await bed.withoutOperator(() => setAll((name) => values[name]));
  await bed.healthy();
  await bed.switchOver();
  await setAll(() => 'DEFAULT');
  await bed.acceptsWrites();
}

// https://github.com/openark/orchestrator/issues/1486
test('a switchover succeeds when autocommit is globally off', (bed) =>
  switchOverWith(bed, { autocommit: 'OFF' }));

// https://github.com/vitessio/vitess/issues/7769
test('a switchover succeeds with a non-default global sql_mode and limits such as sql_select_limit', (bed) =>
  switchOverWith(bed, {
    sql_mode: "'ANSI,NO_BACKSLASH_ESCAPES,PAD_CHAR_TO_FULL_LENGTH'",
    transaction_isolation: "'SERIALIZABLE'",
    sql_safe_updates: 'ON',
    max_join_size: '1000',
    max_execution_time: '1000',
    sql_select_limit: '1',
  }));

// https://github.com/openark/orchestrator/issues/1408
test('a failover keeps a write that only a replica with SOURCE_DELAY has received', async (bed) => {
  const { primary } = bed;
  const [delayed, other] = bed.replicas;
  await bed.withoutOperator(async () => {
    await bed.run(
      delayed,
      "STOP REPLICA SQL_THREAD FOR CHANNEL ''",
      "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 3600 FOR CHANNEL ''",
      "START REPLICA SQL_THREAD FOR CHANNEL ''",
    );
    await bed.run(other, "STOP REPLICA IO_THREAD FOR CHANNEL ''");
    await bed.run(primary, 'CREATE TABLE shop.late (id INT PRIMARY KEY)');
    await takeDown(bed.cluster, primary);
  });
  await anotherPrimary(bed.operator, primary.name);
  await bed.acceptsWrites();
  bed.cluster.down.clear();
  assert.deepEqual(await bed.rows(bed.primary, "SHOW TABLES FROM shop LIKE 'late'"), [['late']]);
});

// https://github.com/openark/orchestrator/issues/518
test('a primary restarts read-only and in offline mode, even if SET PERSIST turned both modes off', async (bed) => {
  const { primary } = bed;
  await bed.run(
    primary,
    'SET PERSIST super_read_only = OFF',
    'SET PERSIST read_only = OFF',
    'SET PERSIST offline_mode = OFF',
    'SET PERSIST rpl_semi_sync_source_enabled = ON',
  );
  await bed.withoutOperator(async () => {
    await bed.restart(primary);
    assert.deepEqual(
      await bed.rows(
        primary,
        'SELECT @@super_read_only, @@offline_mode, @@rpl_semi_sync_source_enabled',
      ),
      [[1, 1, 0]],
    );
    await bed.run(primary, 'RESET PERSIST');
  });
  await bed.acceptsWrites();
});

// https://github.com/cybozu-go/moco/issues/849
test("root cannot change or drop the cluster's accounts by accident", async (bed) => {
  const root = await bed.hold(bed.primary, 'SET ROLE NONE');
  const denied = { code: 'ER_SPECIFIC_ACCESS_DENIED_ERROR' };
  for (const user of [USERS.replication, USERS.operator, USERS.supervisor]) {
    await assert.rejects(root.query("ALTER USER ? IDENTIFIED BY 'rotated'", [user]), denied);
    await assert.rejects(root.query('DROP USER ?', [user]), denied);
  }
  await root.query("CREATE USER shop IDENTIFIED BY 'first'");
  await root.query("ALTER USER shop IDENTIFIED BY 'second'");
  await bed.failOver();
});

// https://github.com/outbrain/orchestrator/pull/187
test('root cannot grant REPLICATION SLAVE without an active role, which guards against an external replica acknowledging commits', async (bed) => {
  const root = await bed.hold(bed.primary, 'CREATE USER warehouse', 'SET ROLE NONE');
  const grant = 'GRANT REPLICATION SLAVE ON *.* TO warehouse';
  await assert.rejects(root.query(grant), { code: 'ER_ACCESS_DENIED_ERROR' });
  await bed.run(bed.primary, grant, 'DROP USER warehouse');
});

test("the status reports a replica outside the cluster that acknowledges the primary's commits", async (bed) => {
  await bed.run(
    bed.primary,
    "CREATE USER etl IDENTIFIED BY 'secret'",
    'GRANT REPLICATION SLAVE ON *.* TO etl',
  );
  const outside = await startMembers({ count: 1, settings: { serverId: 99, members: 3 } });
  try {
    const { host, port } = bed.primary;
    await bed.run(
      outside.members[0] ?? assert.fail(),
      `CHANGE REPLICATION SOURCE TO
      SOURCE_HOST = '${host}', SOURCE_PORT = ${port}, SOURCE_USER = 'etl', SOURCE_PASSWORD = 'secret',
      SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 0, GET_SOURCE_PUBLIC_KEY = 1`,
      'START REPLICA IO_THREAD',
    );
    const reason = (): string => bed.operator.loop.decided?.reason ?? '';
    await waitFor(
      'the report',
      () => reason().includes('the account etl is not a cluster member'),
      { ...STRICT, timeoutMs: 40_000, why: reason },
    );
    assert.equal(bed.operator.loop.decided?.situation, 'degraded');
  } finally {
    await outside.stop();
  }
});
