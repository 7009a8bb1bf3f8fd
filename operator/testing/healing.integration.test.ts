import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { until } from '../../common/async/wait.ts';
import { parseGtidSet, subtract } from '../../common/gtid/set.ts';
import { SILENT } from '../../common/mysql-client/log.ts';
import { WatchedTopology } from '../../common/mysql-client/topology/topology.ts';
import { FENCED_HOST, promisedEpochHost, USERS } from '../../common/names.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { outcomeOf } from '../../gateway/testing/queries.ts';
import {
  anotherPrimary,
  epochOf,
  lastPrimaryOf,
  primaryOf,
  takeDown,
  waitUntilHealthy,
  writeInto,
} from '../../testing/harness/cluster.ts';
import { value } from '../../testing/harness/replication.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { suspendEviction } from './eviction.ts';
import { hangCommits } from './hung-commits.ts';
import { readKeptBinlogs } from './kept-binlogs.ts';
import { clientOf, rowsOn, sameEverywhere, startLoad, write } from './load.ts';
import { valueOnEach } from './root.ts';
import {
  cluster,
  insertOn,
  nothingLost,
  observed,
  operator,
  primary,
  queryUntil,
  replaceOperator,
  replicas,
  runningLoad,
  watchEvents,
  within,
} from './shared-cluster.ts';

const LIMIT = { timeout: 150_000 };
const INSERT_HUNG = "INSERT INTO holdfast.probe (value) VALUES ('hung')";

/** Returns the operator's event messages since the current test began. */
let texts: () => string;
beforeEach(() => void (texts = watchEvents()));

/** The GTIDs that mysqlbinlog finds in a member's `binlogs-kept` directory. */
async function keptBy(member: TestMember): Promise<string> {
  const text = await readKeptBinlogs(member);
  return [...text.matchAll(/GTID_NEXT= '([^']+:\d+)'/g)].map(([, gtid]) => gtid).join(',');
}

/** Puts members in the state that an operator leaves if it crashes right after fencing them. */
async function fenceManually(members: readonly TestMember[], epoch: number): Promise<void> {
  const follow = (host: string): string => `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${host}'`;
  for (const member of members)
    await member.run(
      "STOP REPLICA IO_THREAD FOR CHANNEL ''",
      `${follow(FENCED_HOST)} FOR CHANNEL ''`,
      `${follow(promisedEpochHost(epoch))} FOR CHANNEL 'epoch'`,
    );
}

test('an old primary with errant transactions', async (t) => {
  await t.test(
    'an old primary is re-seeded if one of its unacknowledged commits cannot be rolled back',
    LIMIT,
    async () => {
      const old = primary();
      await operator.stop();
      await fenceManually(replicas(old), 2);
      // A DROP of a missing table is logged without an XID, so crash recovery cannot roll it back.
      const outcomes = await hangCommits(
        old,
        [],
        [INSERT_HUNG, 'DROP TABLE IF EXISTS holdfast.none'],
      );
      replaceOperator();
      await anotherPrimary(operator, old.name);
      assert.equal((await outcomes()).includes('ok'), false);
      await waitUntilHealthy(operator, 60_000);
      assert.match(texts(), /A new primary is needed: an earlier failover was interrupted/);
      const steps = [
        `${old.name} starts without a rewind: crash recovery cannot roll back`,
        `${old.name} is errant: it has 2 transactions `,
        `${old.name} was re-seeded`,
      ];
      assert.match(texts(), new RegExp(steps.join('[\\s\\S]*')));
      for (const member of cluster.members)
        assert.equal((await rowsOn(member)).has('hung'), false, member.name);
    },
  );

  await t.test(
    "mysqlbinlog can read a member's saved errant transactions after the member is re-seeded",
    LIMIT,
    async () => {
      const saved = operator.context.journal.events.find(
        ({ code }) => code === 'ERRANT_TRANSACTIONS_SAVED',
      );
      const errant = /for a week: (\S+)$/.exec(saved?.text ?? '')?.[1] ?? '';
      assert.match(errant, /^[0-9a-f-]{36}:\d+-\d+$/);
      const kept = parseGtidSet(await keptBy(cluster.member(saved?.member ?? '')));
      assert.equal(subtract(parseGtidSet(errant), kept).size, 0);
    },
  );

  await t.test('a re-seeded member has a new server_uuid', LIMIT, () => {
    const uuids = operator.loop.observe().members.map(({ status }) => status?.serverUuid);
    assert.equal(new Set(uuids).size, 3);
    const member =
      operator.context.journal.events.find(({ code }) => code === 'RESEED_COMPLETED')?.member ?? '';
    assert.equal(cluster.member(member).prepared?.reseeded, true);
  });
});

test(
  'an old primary drops its unacknowledged commits, and rejoins without a clone',
  LIMIT,
  async () => {
    const old = primary();
    await old.run('CREATE TABLE holdfast.altered (id INT PRIMARY KEY)');
    await insertOn(old, 'before-the-rewind');
    await operator.stop();
    await fenceManually(replicas(old), (epochOf(operator) ?? 0) + 1);
    const outcomes = await hangCommits(
      old,
      [],
      [
        INSERT_HUNG,
        "SET gtid_next = 'AUTOMATIC:gw0_1'; DELETE FROM holdfast.probe ORDER BY id LIMIT 1",
        `SET binlog_transaction_compression = ON; ${INSERT_HUNG}`,
        'ALTER TABLE holdfast.altered ADD COLUMN dropped INT, ALGORITHM = COPY',
      ],
    );
    replaceOperator();
    await anotherPrimary(operator, old.name);
    assert.equal((await outcomes()).includes('ok'), false);
    await waitUntilHealthy(operator, 60_000);
    assert.match(
      texts(),
      /drops 4 unacknowledged transactions, saved in its directory binlogs-kept/,
    );
    assert.doesNotMatch(texts(), /errant|Re-seeding/);
    assert.match(await readKeptBinlogs(old), /ADD COLUMN dropped/);
    await sameEverywhere(cluster.members);
    assert.deepEqual([...(await rowsOn(old))], [['before-the-rewind', 1]]);
    const columns = "SELECT COUNT(*) FROM information_schema.columns WHERE table_name = 'altered'";
    assert.deepEqual((await valueOnEach(cluster.members, columns)).map(Number), [1, 1, 1]);
  },
);

test('a frozen primary is replaced, and demoted when it thaws', LIMIT, async () => {
  const loads = [startLoad(cluster)];
  await loads[0]?.more();
  // Stop the load so that no commit hangs. The previous tests cover hung commits.
  await loads[0]?.stop();
  // A comparison that began under load commits too. Later ones find the primary idle, and do not.
  await within(60_000, 'the comparisons to end', () => operator.context.comparisons.size === 0);
  const old = primary();
  await old.freeze();
  loads.push(startLoad(cluster));
  await anotherPrimary(operator, old.name);
  await loads[1]?.more();
  await old.thaw();
  assert.match(
    texts(),
    /A new primary is needed: mysql-\d has not responded to the operator or its replicas/,
  );
  for (const load of loads) await nothingLost(load);
  assert.match(texts(), new RegExp(`${old.name} demoted`));
});

test(
  'a restarted old primary is promoted again if table locks keep both replicas from catching up during the failover',
  LIMIT,
  async () => {
    const lagging = replicas();
    const old = primary();
    const blockers = await Promise.all(lagging.map((member) => member.connect('operator')));
    for (const blocker of blockers) await blocker.query('LOCK TABLES holdfast.probe READ');
    const load = await runningLoad();
    const epoch = epochOf(operator) ?? 0;
    await old.kill('SIGKILL');
    await load.more(10, { why: texts });
    assert.equal(lastPrimaryOf(operator), old.name);
    assert.ok((epochOf(operator) ?? 0) > epoch);
    assert.equal(observed(old).status?.applier.running, false, 'the election started its applier');
    for (const blocker of blockers) await blocker.end();
    await nothingLost(load);
  },
);

test('a client keeps polling a restarted old primary, which may be elected', LIMIT, async (t) => {
  const old = cluster.member(await waitUntilHealthy(operator));
  const login = { user: USERS.service, password: cluster.passwords.service };
  const targets = cluster.members.map((member) => ({ member, ...login }));
  const topology = new WatchedTopology({ targets, poolSize: 1, log: SILENT });
  t.after(() => topology.stop());
  await topology.waitForPrimary(t.signal);
  await operator.stop();
  const { peers } = old;
  // Without an operator, the member would wait for a rewind order.
  old.peers = undefined;
  await old.kill('SIGKILL');
  using connection = await until({ ...STRICT, timeoutMs: 60_000, what: 'The restart' }, () =>
    old.connect('operator').catch(() => null),
  );
  old.peers = peers;
  const logins = `SELECT VARIABLE_VALUE FROM performance_schema.global_status
    WHERE VARIABLE_NAME = 'Connections'`;
  const before = Number(await value(connection, logins));
  // A member that a switchover has closed gets one poll a second.
  await queryUntil(
    20_000,
    '30 polls',
    async () => Number(await value(connection, logins)) > before + 30,
  );
  replaceOperator();
  await waitUntilHealthy(operator);
});

test(
  "a failover disconnects readers whose row locks block a replica's applier",
  LIMIT,
  async (t) => {
    suspendEviction(t);
    const blockers = await Promise.all(replicas().map((one) => clientOf(one)));
    for (const blocker of blockers) {
      await blocker.query('BEGIN');
      await blocker.query('SELECT * FROM holdfast.probe FOR SHARE');
    }
    const load = await runningLoad();
    const old = primary();
    await takeDown(cluster, old);
    await anotherPrimary(operator, old.name);
    assert.match(
      texts(),
      /Disconnecting the clients of mysql-\d: replication is waiting for a lock/,
    );
    for (const blocker of blockers) blocker.destroy();
    cluster.down.delete(old.name);
    await nothingLost(load);
  },
);

test('re-seeds a replica whose applier has failed', LIMIT, async () => {
  const [victim] = replicas();
  const writer = await clientOf(primary());
  await write(writer, 'to-be-deleted');
  await waitFor('the row there', async () => (await rowsOn(victim)).has('to-be-deleted'), STRICT);
  const deletion = "DELETE FROM holdfast.probe WHERE value = 'to-be-deleted'";
  await writeInto(victim, 'SET SESSION sql_log_bin = 0', deletion);
  await writer.query(deletion);
  writer.destroy();
  await within(20_000, 'the applier error to be seen', () =>
    /applier thread stopped|cannot apply/.test(texts()),
  );
  await waitUntilHealthy(operator, 60_000);
  await sameEverywhere(cluster.members);
});

test('re-seeds a member whose data was partly removed by an interrupted clone', LIMIT, async () => {
  const [victim] = replicas();
  await insertOn(primary(), 'before-the-removal');
  await sameEverywhere(cluster.members);
  await operator.stop();
  // Simulate an interrupted re-seed: the member is marked as wiped, and CLONE has dropped its
  // tables.
  await writeInto(
    victim,
    "STOP REPLICA FOR CHANNEL ''",
    "CHANGE REPLICATION SOURCE TO SOURCE_USER = 'wiped' FOR CHANNEL 'epoch'",
    'SET SESSION sql_log_bin = 0',
    'DROP DATABASE holdfast',
  );
  replaceOperator();
  await within(60_000, 'the re-seed', () =>
    new RegExp(`${victim.name} was re-seeded`).test(texts()),
  );
  await waitUntilHealthy(operator, 60_000);
  assert.equal((await rowsOn(victim)).get('before-the-removal'), 1);
});

test(
  "restarts a member's mysqld if making that member read-only hangs, even while another member is down",
  LIMIT,
  async () => {
    const [victim, away] = replicas();
    await takeDown(cluster, away);
    const blocker = await victim.connect('operator');
    await blocker.query('SET GLOBAL super_read_only = OFF');
    await blocker.query('LOCK TABLES holdfast.probe WRITE');
    const isClosed = async () => (await outcomeOf(blocker.query('DO 0'))) !== 'ok';
    await within(20_000, 'the restart', isClosed);
    blocker.destroy();
    cluster.down.delete(away.name);
    await waitUntilHealthy(operator, 60_000);
  },
);

test(
  "an acknowledged write that is only in a replica's relay log survives kill -9 of that replica and a failover",
  LIMIT,
  async () => {
    const [holder, other] = replicas();
    const old = primary();
    await operator.stop();
    await other.run("STOP REPLICA IO_THREAD FOR CHANNEL ''");
    await holder.run("STOP REPLICA SQL_THREAD FOR CHANNEL ''");
    await insertOn(old, 'only-in-a-relay-log');
    await takeDown(cluster, old);
    await holder.kill('SIGKILL');
    replaceOperator();
    await within(90_000, 'the row on a new primary', async () => {
      const name = primaryOf(operator);
      return name !== undefined && (await rowsOn(cluster.member(name))).has('only-in-a-relay-log');
    });
    cluster.down.delete(old.name);
    await waitUntilHealthy(operator, 60_000);
    for (const member of cluster.members)
      assert.equal((await rowsOn(member)).get('only-in-a-relay-log'), 1, member.name);
  },
);
