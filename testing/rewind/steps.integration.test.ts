import assert from 'node:assert/strict';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { isSameLineage } from '../../common/mysql/lineage.ts';
import { runOnFiles } from '../../common/servers/mysql/files.ts';
import { rewindDefinitions } from '../../common/servers/mysql/rewind.ts';
import { Disks } from '../../drills/harness/disks.ts';
import { hangCommits } from '../../operator/testing/hung-commits.ts';
import { readKeptBinlogs } from '../../operator/testing/kept-binlogs.ts';
import { rowsOn, sameEverywhere } from '../../operator/testing/load.ts';
import { moveToOwnDisks, powerCycle } from '../../operator/testing/own-disks.ts';
import { valueOnEach } from '../../operator/testing/root.ts';
import {
  cluster,
  insertOn,
  operator,
  replaceOperator,
  replicas,
  within,
} from '../../operator/testing/shared-cluster.ts';
import {
  anotherPrimary,
  primaryOf,
  switchTo,
  takeDown,
  waitUntilHealthy,
} from '../harness/cluster.ts';
import { outside, run as simulate } from '../simulation/run.ts';
import { REWINDS } from '../simulation/scenarios/rewind.ts';
import { slowTest } from '../tiers.ts';

/*
 * Tests interrupted and incorrect rewinds. A rewind truncates unreplicated transactions from a
 * failed primary's binary log, so that the member can rejoin without being cloned (re-seeded). To
 * test MySQL 8.4, put it first on the PATH.
 */

const LIMIT = { timeout: 150_000 };
const missing = Disks.missingPrerequisite();
const WITH_DISK = { ...LIMIT, skip: missing !== undefined && `requires ${missing}` };
const victim = cluster.member('mysql-0');
const others = replicas(victim);
const disks = missing === undefined ? await moveToOwnDisks(cluster, [victim]) : undefined;
after(() => disks?.close());

async function cutPower(): Promise<void> {
  if (disks !== undefined) await powerCycle(cluster, disks, [victim]);
}

const uuid = async () => String(await valueOnEach([victim], 'SELECT @@server_uuid'));
const insert = (value: string) => `INSERT INTO holdfast.probe (value) VALUES ('${value}')`;
const acknowledged: string[] = [];
let oldUuid = '';
let hung = '';

// Each test starts with the operator stopped, and with `victim` (the member that will fail) as the
// primary.
beforeEach(async () => {
  await switchTo(operator, victim.name);
  [oldUuid, hung] = [await uuid(), `hung-${acknowledged.length}.`];
  const value = `acknowledged-${acknowledged.length}`;
  await insertOn(victim, value);
  acknowledged.push(value);
  await operator.stop();
});

const hang = (...more: readonly string[]) => hangCommits(victim, others, [insert(hung), ...more]);

async function crashAndFailOver(): Promise<void> {
  await takeDown(cluster, victim);
  replaceOperator();
  await anotherPrimary(operator, victim.name);
}

function runScript(commands: string): ReturnType<typeof runOnFiles> {
  const peers = victim.peers ?? assert.fail();
  const env = { MYSQL_PWD: peers.password };
  return runOnFiles(victim.directory, `${rewindDefinitions(peers)}\n${commands}`, { env });
}

/** Restarts all stopped members, and verifies their data. @returns how the victim recovered */
async function heal(): Promise<'unchanged' | 'rewound' | 're-seeded'> {
  cluster.down.clear();
  await waitUntilHealthy(operator, 100_000);
  await sameEverywhere(cluster.members);
  const rows = await rowsOn(victim);
  assert.deepEqual(
    acknowledged.filter((value) => rows.get(value) !== 1),
    [],
  );
  for (const other of others) assert.deepEqual(await rowsOn(other), rows);
  assert.ok((await readKeptBinlogs(victim)).includes(hung), 'the hung commit is saved');
  const now = await uuid();
  if (now === oldUuid) return 'unchanged';
  return isSameLineage(now, oldUuid) ? 'rewound' : 're-seeded';
}

/** Asserts that the operator took the same steps on real servers as in the simulated scenario. */
async function assertAsModeled(scenario: string): Promise<void> {
  const { schedule } = REWINDS.find(({ name }) => name === scenario) ?? assert.fail(scenario);
  const modeled: string[] = [];
  await outside(() => simulate(schedule, (_at, _who, _what, code = '') => modeled.push(code)));
  const steps = (codes: readonly string[]) => [
    ...new Set(codes.filter((code) => /^(REWIND|ERRANT|UNLOGGED|RESEED_COMPLETED)/.test(code))),
  ];
  assert.notDeepEqual(steps(modeled), []);
  assert.deepEqual(steps(operator.context.journal.events.map(({ code }) => code)), steps(modeled));
}

/** The steps of the rewind script. Each one ends with a call of `sync`. */
const STEPS = ['saving the tail', 'writing the UUID', 'replacing auto.cnf', 'the truncation'];
/**
 * The two cases that run even when slow tests are skipped. They check that a rewind syncs the
 * member's new server UUID to disk before truncating the binary log.
 */
const IN_CI = new Set(['a kill after writing the UUID', 'a power cut after replacing auto.cnf']);

for (const [index, step] of STEPS.entries()) {
  for (const fault of ['a kill', 'a power cut']) {
    const declare = IN_CI.has(`${fault} after ${step}`) ? test : slowTest;
    declare(
      `a member recovers when its rewind is interrupted by ${fault} after ${step}`,
      fault === 'a kill' ? LIMIT : WITH_DISK,
      async () => {
        await hang();
        await crashAndFailOver();
        await assert.rejects(
          runScript(`syncs=0
          sync() {
            [ $syncs -lt ${index} ] || { say interrupted; kill -KILL $$; }
            syncs=$((syncs + 1)); command sync "$@"
          }
          rewind ${victim.name}`),
          /interrupted/,
        );
        if (fault === 'a power cut') await cutPower();
        assert.equal(await heal(), 'rewound');
      },
    );
  }
}

slowTest(
  'a failed primary recovers from power cuts before and after the truncation of its binary log, and during its next start',
  WITH_DISK,
  async () => {
    await hang();
    await crashAndFailOver();
    await cutPower();
    await runScript(`rewind ${victim.name}`);
    await cutPower();
    const index = join(victim.dataDir, 'binlog.index');
    const { size } = statSync(index);
    cluster.down.clear();
    await within(
      60_000,
      'a new binary log',
      () => (statSync(index, { throwIfNoEntry: false })?.size ?? 0) > size,
    );
    await takeDown(cluster, victim);
    await cutPower();
    assert.equal(await heal(), 'rewound');
    await assertAsModeled('rewound-after-crash');
  },
);

slowTest(
  'a failed primary discards a whole binary log file of unreplicated transactions, including a large transaction and DDL',
  LIMIT,
  async () => {
    await victim.run(
      'CREATE TABLE holdfast.large (id SERIAL PRIMARY KEY, bytes BLOB)',
      'CREATE TABLE holdfast.emptied (id INT PRIMARY KEY) SELECT 1 AS id',
      'CREATE TABLE holdfast.dropped (id INT PRIMARY KEY) SELECT 1 AS id',
      'FLUSH BINARY LOGS',
    );
    await hang(
      `INSERT INTO holdfast.large (bytes) SELECT RANDOM_BYTES(1000)
      FROM information_schema.collations a, information_schema.character_sets b LIMIT 3000`,
      ...Array.from({ length: 70 }, () => insert(hung)),
      'TRUNCATE holdfast.emptied',
      'DROP TABLE holdfast.dropped',
      'CREATE TABLE holdfast.created (id INT PRIMARY KEY)',
    );
    await crashAndFailOver();
    assert.equal(await heal(), 'rewound');
    const counts = ['large', 'emptied', 'dropped'].map(
      (name) => `(SELECT COUNT(*) FROM holdfast.${name})`,
    );
    assert.deepEqual(await valueOnEach([victim], `SELECT CONCAT(${counts.join()})`), ['011']);
    assert.equal(existsSync(join(victim.dataDir, 'holdfast/created.ibd')), false);
  },
);

slowTest(
  'a failed primary is rewound past a compressed transaction, and a row that resembles a GTID event',
  LIMIT,
  async () => {
    await victim.run('CREATE TABLE holdfast.lookalike (id SERIAL, a VARCHAR(9), b INT, c INT)');
    await hang(
      `SET binlog_transaction_compression = ON; ${insert('a'.repeat(60))}`,
      "INSERT INTO holdfast.lookalike (a, b, c) VALUES ('hello!', 9, 80)",
    );
    await crashAndFailOver();
    assert.equal(await heal(), 'rewound');
  },
);

slowTest(
  'a failed primary with an unreplicated XA transaction is cloned instead of having its binary log truncated, because XIDs can be reused',
  LIMIT,
  async () => {
    const xa = (sql: string) => ["XA START 'x'", sql, "XA END 'x'", "XA COMMIT 'x' ONE PHASE"];
    await victim.run(...xa(insert('first')));
    await hang(xa(insert('second')).join(';'));
    await crashAndFailOver();
    assert.equal(await heal(), 're-seeded');
    assert.ok(operator.context.journal.events.some(({ code }) => code === 'REWIND_SKIPPED'));
  },
);

slowTest(
  'a failed primary with an unreplicated DISCARD TABLESPACE is cloned instead of having its binary log truncated, even if the statement has a long comment',
  LIMIT,
  async () => {
    await victim.run('CREATE TABLE holdfast.discarded (id INT PRIMARY KEY)');
    await hang(`ALTER /* ${'x'.repeat(2000)} */ TABLE holdfast.discarded DISCARD TABLESPACE`);
    await crashAndFailOver();
    assert.equal(await heal(), 're-seeded');
    await victim.run('SELECT * FROM holdfast.discarded');
  },
);

slowTest(
  'a frozen primary that resumes after the failover is killed, and rejoins by discarding its unreplicated transactions',
  LIMIT,
  async () => {
    await hang();
    await victim.freeze();
    replaceOperator();
    await anotherPrimary(operator, victim.name);
    await victim.thaw();
    assert.equal(await heal(), 'rewound');
    await assertAsModeled('rewound-after-freeze');
  },
);

slowTest(
  "a crashed primary's binary log is not truncated after an outage of all members",
  LIMIT,
  async () => {
    await hang();
    await Promise.all(cluster.members.map((member) => takeDown(cluster, member)));
    replaceOperator();
    cluster.down.delete(victim.name);
    cluster.down.delete(others[0].name);
    await within(60_000, 'a primary', () => primaryOf(operator) !== undefined);
    assert.equal(await heal(), 'unchanged');
    assert.equal((await rowsOn(victim)).get(hung), 1);
  },
);

slowTest(
  "a crashed primary restarts without waiting for the operator's rewind command if both replicas are fenced and lag far behind",
  LIMIT,
  async () => {
    using first = await others[0].connect('operator');
    using second = await others[1].connect('operator');
    for (const session of [first, second]) await session.query('LOCK TABLES holdfast.probe READ');
    await insertOn(victim, 'backlog');
    acknowledged.push('backlog');
    const [executed] = await valueOnEach([victim], 'SELECT @@gtid_executed');
    const hasReceived = `SELECT GTID_SUBSET('${String(executed)}', CONCAT(@@gtid_executed, ',', received_transaction_set))
    FROM performance_schema.replication_connection_status WHERE channel_name = ''`;
    await within(
      60_000,
      'the backlog',
      async () => String(await valueOnEach(others, hasReceived)) === '1,1',
    );
    await hang();
    await takeDown(cluster, victim);

    // Whether the rewind script would wait before starting mysqld. `date` is stubbed to stop the
    // script's clock, so that no timeout ends the wait.
    const waits = async (setting = ''): Promise<boolean> => {
      const { events } = await runScript(`${setting}
      date() { echo 0; }
      sleep() { say waits; exit 0; }
      rewind ${victim.name}`);
      return events.includes('waits');
    };
    await within(30_000, 'a start without a wait', async () => !(await waits()));
    assert.ok(await waits('command_wait_s=3600'), 'a lag shorter than the wait');
    await others[0].run("START REPLICA IO_THREAD FOR CHANNEL ''");
    assert.ok(await waits(), 'a replica that is not fenced');
    await others[0].run("STOP REPLICA IO_THREAD FOR CHANNEL ''");
    await first.query('UNLOCK TABLES');
    await within(30_000, 'a wait once a replica has caught up', () => waits());

    await second.query('UNLOCK TABLES');
    replaceOperator();
    await anotherPrimary(operator, victim.name);
    assert.equal(await heal(), 'rewound');
  },
);

slowTest(
  'an old primary that shut down cleanly with unreplicated commits rejoins by cloning another member, not by truncating its binary log',
  LIMIT,
  async () => {
    await hang();
    cluster.down.add(victim.name);
    await victim.kill('SIGTERM');
    replaceOperator();
    await anotherPrimary(operator, victim.name);
    assert.equal(await heal(), 're-seeded');
    await assertAsModeled('stopped-with-hung-commits');
  },
);

slowTest(
  'a crashed primary that has already begun to restart rejoins by cloning another member, not by truncating its binary log',
  LIMIT,
  async () => {
    await hang();
    await crashAndFailOver();
    await runScript('prepare_start /dev/null');
    assert.equal(await heal(), 're-seeded');
  },
);

slowTest(
  'a failed primary rejoins by cloning another member if the truncation of its binary log removed a transaction that InnoDB had committed',
  LIMIT,
  async () => {
    const outcomes = await hang();
    await victim.run('SET GLOBAL rpl_semi_sync_source_enabled = OFF');
    await outcomes();
    await victim.run('FLUSH LOCAL ENGINE LOGS');
    await crashAndFailOver();
    assert.equal(await heal(), 're-seeded');
    await assertAsModeled('wrong-cut');
  },
);

slowTest(
  "no data is lost if a failed primary's binary log is wrongly truncated in the middle of an acknowledged transaction",
  LIMIT,
  async () => {
    await hang();
    await crashAndFailOver();
    await runScript(`binlog=$(last_binlog) old_uuid=$(server_uuid)
    offset=$(last_transactions 2 | head -n 1)
    cut_at $((offset + $(number_at $((offset + 9)) 4)))`);
    assert.equal(await heal(), 'rewound');
  },
);
