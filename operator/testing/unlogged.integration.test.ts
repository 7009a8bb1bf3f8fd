import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import {
  primaryOf,
  purgeBinlogs,
  takeDown,
  textsOf,
  waitUntilHealthy,
} from '../../testing/harness/cluster.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { slowTest } from '../../testing/tiers.ts';
import { commandsOf } from '../commands.ts';
import { lastPrimary } from '../decide/roles.ts';
import { sameEverywhere, startLoad } from './load.ts';
import { asRoot, clientAsRoot, valueOnEach } from './root.ts';
import {
  cluster,
  nothingLost,
  observed,
  operator,
  queryUntil,
  replaceOperator,
  replicas,
  within,
} from './shared-cluster.ts';

const LIMIT = { timeout: 300_000 };
/**
 * Timeout for the cluster to become healthy. A test may re-seed two replicas. Under load, each
 * re-seed can be delayed by over a minute if the replica has received only part of a transaction.
 */
const HEALTHY_MS = 180_000;
const FOREIGN_GTIDS = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1-7';

const healthy = (): Promise<string> => waitUntilHealthy(operator, HEALTHY_MS);
const primary = (): TestMember =>
  cluster.member(lastPrimary(operator.loop.observe().members)?.name ?? '');
const replica = (index: 0 | 1 = 0): TestMember => replicas(primary())[index];
const order = async (path: string, body: object): Promise<string> =>
  (await commandsOf(operator.context, operator.loop)[path]?.(body))?.text ?? '';
const decideOn = (verb: 'keep' | 'discard', { name }: TestMember): Promise<string> =>
  order(`/data/${verb}`, { member: name, confirm: 'yes' });
const everywhere = (sql: string): Promise<unknown[]> => valueOnEach(cluster.members, sql);
const countOf = (id: number): string => `SELECT COUNT(*) FROM shop.item WHERE id = ${id}`;

/** Waits until the status is not healthy and its reason matches the pattern. */
const reported = (pattern: RegExp): Promise<void> =>
  within(
    60_000,
    `the status to say ${String(pattern)}`,
    () =>
      operator.loop.decided?.situation !== 'healthy' &&
      pattern.test(`${operator.loop.decided?.reason} ${JSON.stringify(operator.loop.decided)}`),
  );

const refusedToWipe = ({ name }: TestMember): Promise<void> =>
  within(60_000, `the re-seed of ${name} to be refused`, () =>
    /an administrator must decide/.test(operator.loop.repairs.problem(name) ?? ''),
  );

await asRoot(primary(), 'CREATE DATABASE shop; CREATE TABLE shop.item (id INT PRIMARY KEY)');
await sameEverywhere(cluster.members);

test(
  'a dump piped into mysql as root either replicates or fails, and never changes which member is the primary',
  LIMIT,
  async () => {
    const dump = async (...flags: string[]): Promise<string> =>
      (await clientAsRoot('mysqldump', primary(), ['--single-transaction', ...flags])).stdout;
    const load = async (sql: string, ...flags: string[]): Promise<string> =>
      (await clientAsRoot('mysql', primary(), flags, sql)).stderr;
    await asRoot(primary(), 'INSERT INTO shop.item VALUES (1)');
    const standard = await dump('-B', 'shop');
    const portable = await dump('-B', 'shop', '--set-gtid-purged=OFF');
    const withOtherEpoch = (
      await dump('-A', '--set-gtid-purged=OFF', '--flush-privileges')
    ).replace(/(INSERT INTO `epoch` VALUES \(1,)\d+,'mysql-\d'/, "$1999,'mysql-9'");
    await asRoot(primary(), 'DROP DATABASE shop');

    assert.match(await load(standard), /^ERROR 1227 .* SESSION_VARIABLES_ADMIN/);
    assert.equal(await load(portable), '');
    assert.match(await load(withOtherEpoch), /^ERROR 1227 /);
    assert.match(
      await load(withOtherEpoch, '--init-command=SET ROLE ALL'),
      /^ERROR 1044 .* 'mysql'/,
    );
    assert.match(await load(withOtherEpoch, '--force'), /INSERT command denied .* 'epoch'/);
    await healthy();
    await sameEverywhere(cluster.members);
    assert.deepEqual(await everywhere(countOf(1)), [1, 1, 1]);
    assert.deepEqual(
      await everywhere('SELECT epoch < 999 FROM holdfast_operator.epoch'),
      [1, 1, 1],
    );
  },
);

test(
  'rows loaded with sql_log_bin = 0 are reported in the status, and `data keep` copies them to all members',
  LIMIT,
  async () => {
    const load = startLoad(cluster, 1);
    const source = primary();
    await asRoot(
      source,
      `SET ROLE ALL; SET sql_log_bin = 0;
    SET GLOBAL gtid_purged = '+${FOREIGN_GTIDS}'; INSERT INTO shop.item VALUES (2)`,
    );
    await reported(new RegExp(`root@localhost set gtid_purged .*data keep ${source.name}`));
    await load.more(10);
    await assert.rejects(order('/switchover', {}), /may have data that the other members lack/);

    const open = await source.connectAsRoot();
    await open.query('SET ROLE ALL; SET sql_log_bin = 0');
    await assert.rejects(decideOn('keep', source), /still has sql_log_bin = 0/);
    await open.end();
    await decideOn('keep', source);
    await healthy();
    assert.deepEqual(await everywhere(countOf(2)), [1, 1, 1]);
    await nothingLost(load);
  },
);

test(
  'rows written on a replica with sql_log_bin = 0 are not wiped by a restart, a new operator or a repair',
  LIMIT,
  async () => {
    const victim = replica();
    await asRoot(
      victim,
      `SET ROLE ALL; SET GLOBAL super_read_only = OFF; SET sql_log_bin = 0;
    INSERT INTO shop.item VALUES (3), (4); SET GLOBAL super_read_only = ON`,
    );
    await waitFor(
      'the mark',
      () => textsOf(operator).includes(`${victim.name} may have data`),
      STRICT,
    );
    await operator.stop();
    await victim.kill('SIGKILL');
    replaceOperator();
    await reported(new RegExp(`${victim.name} may have data .* set sql_log_bin`));
    // Break the replica's applier with a duplicate key. The operator would normally re-seed the
    // replica, but must refuse because the replica has rows that are in no binary log.
    await asRoot(primary(), 'INSERT INTO shop.item VALUES (3)');
    await refusedToWipe(victim);
    assert.deepEqual(await valueOnEach([victim], countOf(4)), [1]);

    assert.match(
      await order('/data/discard', { member: victim.name }),
      /discards any data that exists only on this member/,
    );
    await decideOn('discard', victim);
    await healthy();
    assert.deepEqual(await everywhere(countOf(4)), [0, 0, 0]);
  },
);

test(
  'the operator neither re-seeds a replica nor claims to have saved its errant transaction, if that transaction was purged from the binary log',
  LIMIT,
  async () => {
    const victim = replica();
    await order('/pause', {});
    await asRoot(
      victim,
      `SET ROLE ALL; SET GLOBAL super_read_only = OFF;
    INSERT INTO shop.item VALUES (5); SET GLOBAL super_read_only = ON`,
    );
    await purgeBinlogs(victim);
    await order('/resume', {});
    await refusedToWipe(victim);
    assert.deepEqual(await valueOnEach([victim], countOf(5)), [1]);
    await assert.rejects(decideOn('keep', victim), /mysqldump/);
    await decideOn('discard', victim);
    await healthy();
    assert.doesNotMatch(textsOf(operator), /are saved/);
  },
);

test(
  'after a GTID reset on all members, the `data keep` command that the status suggests recovers the cluster',
  LIMIT,
  async () => {
    await asRoot(primary(), 'INSERT IGNORE INTO shop.item VALUES (2)');
    await sameEverywhere(cluster.members);
    const source = primary();
    await order('/pause', {});
    for (const member of cluster.members)
      await asRoot(member, 'SET ROLE ALL; RESET BINARY LOGS AND GTIDS');
    await order('/resume', {});
    await reported(new RegExp(`data keep ${source.name}`));
    await decideOn('keep', source);
    await healthy();
    await asRoot(primary(), 'INSERT INTO shop.item VALUES (6)');
    await sameEverywhere(cluster.members);
    assert.deepEqual(
      await everywhere('SELECT GROUP_CONCAT(id) FROM shop.item WHERE id IN (2, 6)'),
      ['2,6', '2,6', '2,6'],
    );
  },
);

test(
  'a re-seed copies tables with backticks in their names, and a switchover to a member that awaits a re-seed is refused',
  LIMIT,
  async () => {
    await asRoot(
      primary(),
      `CREATE DATABASE \`a\`\`b\`; CREATE TABLE \`a\`\`b\`.plain (id INT PRIMARY KEY);
    CREATE TABLE shop.\`café \`\`x?\` (id INT PRIMARY KEY); INSERT INTO shop.\`café \`\`x?\` VALUES (1);
    CREATE TABLE shop.child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES shop.\`café \`\`x?\` (id))`,
    );
    await sameEverywhere(cluster.members);
    const victim = replica();
    const uuid = async (): Promise<unknown> =>
      (await valueOnEach([victim], 'SELECT @@server_uuid'))[0];
    const old = await uuid();
    await takeDown(cluster, replica(1));
    await decideOn('discard', victim);
    await assert.rejects(order('/switchover', { to: victim.name }), /is waiting to be re-seeded/);
    cluster.down.clear();
    await queryUntil(
      HEALTHY_MS,
      'the re-seed',
      async () => (await uuid().catch(() => old)) !== old,
    );
    await healthy();
    assert.deepEqual(await everywhere('SELECT COUNT(*) FROM shop.`café ``x?`'), [1, 1, 1]);
    assert.deepEqual(await everywhere('SELECT COUNT(*) FROM `a``b`.plain'), [0, 0, 0]);
  },
);

test('a replica with a replication filter is re-seeded', LIMIT, async () => {
  const victim = replica();
  await order('/pause', {});
  await asRoot(
    victim,
    `STOP REPLICA SQL_THREAD FOR CHANNEL '';
    CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (shop); START REPLICA FOR CHANNEL ''`,
  );
  await asRoot(primary(), 'INSERT INTO shop.item VALUES (7)');
  await reported(/it has a replication filter/);
  await order('/resume', {});
  await healthy();
  assert.deepEqual(await everywhere(countOf(7)), [1, 1, 1]);
});

slowTest(
  '`data keep` copies the rows of a MyISAM table to a replica where a re-seed left that table empty',
  LIMIT,
  async () => {
    // Allow MyISAM.
    for (const member of cluster.members) {
      await asRoot(member, "SET ROLE ALL; SET PERSIST_ONLY disabled_storage_engines = ''");
    }
    await reported(/SET PERSIST overrides disabled_storage_engines/);
    await order('/pause', {});
    await Promise.all(cluster.members.map((member) => member.kill('SIGKILL')));
    await order('/resume', {});
    await within(
      HEALTHY_MS,
      'all members to follow',
      () =>
        primaryOf(operator) !== undefined &&
        operator.loop.decided?.kind === 'nothing' &&
        !/unreachable/.test(operator.loop.decided.reason),
    );
    await asRoot(
      primary(),
      `CREATE TABLE shop.legacy (id INT PRIMARY KEY) ENGINE = MyISAM
    ROW_FORMAT = FIXED; INSERT INTO shop.legacy VALUES (1), (2), (3)`,
    );
    await reported(/`shop`.`legacy` \(MyISAM, rows on/);
    // Wait until the operator has marked the primary itself as having MyISAM rows. Each member is
    // inspected on its own schedule, so a replica may be reported first.
    await within(
      HEALTHY_MS,
      'the mark of the primary',
      () => lastPrimary(operator.loop.observe().members)?.status?.mark.state === 'held',
    );
    for (const member of cluster.members) await asRoot(member, 'SET ROLE ALL; RESET PERSIST');

    const victim = replica();
    const [oldUuid] = await valueOnEach([victim], 'SELECT @@server_uuid');
    await decideOn('discard', victim);
    await within(HEALTHY_MS, 'the re-seed', () => {
      const { status } = observed(victim);
      return status?.offline === false && status.serverUuid !== oldUuid;
    });
    assert.deepEqual(await valueOnEach([victim], 'SELECT COUNT(*) FROM shop.legacy'), [0]);
    await assert.rejects(order('/switchover', { to: victim.name }), /not InnoDB/);

    await waitFor(
      'all members to respond',
      () => decideOn('keep', primary()).then(Boolean),
      HEALTHY_MS,
    );
    await healthy();
    assert.deepEqual(await everywhere('SELECT COUNT(*) FROM shop.legacy'), [3, 3, 3]);
  },
);
