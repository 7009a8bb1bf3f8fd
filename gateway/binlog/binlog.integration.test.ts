import assert from 'node:assert/strict';
import { before, test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { EVENT } from '../../common/binlog/format.ts';
import { USERS } from '../../common/names.ts';
import { argvOf, run as runProgram } from '../../common/system/run.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { anotherPrimary } from '../../testing/harness/cluster.ts';
import { SHOP } from '../../testing/harness/gateway.ts';
import { testPrograms, type TestMember } from '../../testing/harness/servers.ts';
import { slowTest } from '../../testing/tiers.ts';
import { integer, join } from '../protocol/packets.ts';
import { BinlogClient, CDC } from '../testing/binlog-client.ts';
import { outcomeOf, rows, run, value } from '../testing/queries.ts';
import { bed } from '../testing/shared-bed.ts';
import { REPLICATION } from './request.ts';

const OPTIONS = { timeout: 180_000 };

let shop: Connection;

before(async () => {
  await bed.asRoot(`SET ROLE ALL; CREATE USER ${CDC.user} IDENTIFIED BY '${CDC.password}';
    GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO ${CDC.user};
    CREATE TABLE shop.entry (token VARCHAR(40) PRIMARY KEY, filler LONGBLOB)`);
  await bed.startGateway(0);
  shop = await bed.connect();
});

const insert = (token: string, filler = 'NULL'): string =>
  `INSERT INTO entry VALUES ('<<${token}>>', ${filler})`;

const executed = async (): Promise<string> =>
  String(await value(shop, 'SELECT @@global.gtid_executed'));

async function connect(t: TestContext, port = bed.port, account = CDC): Promise<BinlogClient> {
  const client = await BinlogClient.connect(port, account);
  t.after(() => client.destroy());
  return client;
}

async function rootOn(t: TestContext, member: TestMember): Promise<Connection> {
  const root = await member.connectAsRoot();
  t.after(() => root.destroy());
  return run(root, 'SET ROLE ALL');
}

const dumpsOf = async (root: Connection, user: string): Promise<unknown[]> =>
  (
    await rows(
      root,
      `SELECT id FROM information_schema.processlist
        WHERE command LIKE 'Binlog Dump%' AND user = '${user}' ORDER BY id`,
    )
  ).flat();

test(
  'mysqlbinlog can stream every kind of transaction through the gateway, and receives the transactions decompressed',
  OPTIONS,
  async () => {
    const start = await executed();
    await run(shop, insert('a'), 'BEGIN', insert('b'), 'SAVEPOINT s', insert('c'), 'COMMIT');
    await bed.asRoot(`SET ROLE ALL; USE shop; FLUSH BINARY LOGS;
    SET binlog_transaction_compression = ON;
    CREATE TABLE copy (token CHAR(9) PRIMARY KEY) SELECT '<<d>>' AS token; DROP TABLE copy;
    XA START 'x'; ${insert('e')}; XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x'; ${insert('f')};
    BEGIN; ${insert('g')}; SAVEPOINT s; ${insert('h')}; COMMIT`);
    const { mysqlbinlog } = await testPrograms();
    const argv = argvOf(mysqlbinlog, [
      '--no-defaults',
      '--read-from-remote-source=BINLOG-DUMP-GTIDS',
      `--exclude-gtids=${start}`,
      '--verify-binlog-checksum',
      '--verbose',
      '--to-last-log',
      '--get-server-public-key',
      '--host=127.0.0.1',
      `--port=${bed.port}`,
      `--user=${CDC.user}`,
    ]);
    const env = { ...mysqlbinlog.env, MYSQL_PWD: CDC.password };
    const { stdout } = await runProgram([...argv, ''], { env });
    assert.deepEqual(stdout.match(/(?<=@1='<<)\w+/g), ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']);
    assert.doesNotMatch(stdout, /Transaction_Payload/i);
  },
);

for (const compression of ['OFF', 'ON'])
  test(
    `with compression ${compression}, a binary log stream can start at a file and offset only if the gateway knows which member wrote that file`,
    OPTIONS,
    async (t) => {
      const first = await connect(t);
      const reported = await first.status();
      await bed.asRoot(`SET ROLE ALL; USE shop; SET binlog_transaction_compression = ${compression};
        BEGIN; ${insert('p0')}; ${insert('p1')}; COMMIT; ${insert('p2')}; TRUNCATE entry`);
      await first.from(reported).until(() => first.tokens.length > 0);
      const inside = first.position;
      assert.deepEqual(await first.untilCommitOf('p1'), ['p0', 'p1']);
      assert.deepEqual(await (await connect(t)).from(first.position, 0).until(), ['p2']);
      const unknown = {
        ...reported,
        file: `00000000-0000-0000-0000-000000000001-${reported.file}`,
      };
      for (const [position, message] of [
        [reported, /does not name its member/],
        [inside, /not the end of a transaction/],
        [unknown, /down or was re-seeded/],
      ] as const)
        await assert.rejects((await connect(t)).from(position, 0).until(), {
          errno: 1236,
          message,
        });
    },
  );

test(
  'a binary log stream requires the REPLICATION SLAVE privilege and a valid request, and can be ended with KILL',
  OPTIONS,
  async (t) => {
    await assert.rejects((await connect(t, bed.port, SHOP)).after('').until(), { errno: 1227 });
    const malformed = await connect(t);
    malformed.send([Buffer.of(REPLICATION.dumpGtid, 0)]);
    await assert.rejects(malformed.until(), { errno: 1236, message: /truncated/ });
    const killed = (await connect(t)).after(await executed());
    await killed.until(() => killed.types.length > 0);
    await (await connect(t)).query(`KILL ${killed.connectionId}`);
    await assert.rejects(killed.until(), { errno: 1317 });
  },
);

test(
  "a binary log client that uses a replica's server ID and UUID neither displaces that replica nor acknowledges commits",
  OPTIONS,
  async (t) => {
    const root = await rootOn(t, await bed.primary());
    const observe = async () => ({
      registered: await rows(root, 'SHOW REPLICAS'),
      dumps: await dumpsOf(root, USERS.replication),
      acknowledging: await rows(root, "SHOW STATUS LIKE 'Rpl_semi_sync_source_clients'"),
    });
    const earlier = await observe();
    const id = Number(earlier.registered[0]?.[0]);
    const uuid = String(earlier.registered[0]?.[4]);
    const client = await connect(t);
    await client.query(
      `SELECT 1, 1, '${uuid}' INTO @rpl_semi_sync_replica, @rpl_semi_sync_slave, @replica_uuid`,
    );
    client.send([join([REPLICATION.registerReplica], integer(id, 4), Buffer.alloc(13))]);
    await client.succeeded();
    client.prefix = Buffer.of(0, 0xef, 0);
    client.after(await executed(), id);
    await shop.query(insert('semi'));
    assert.deepEqual(await client.untilCommitOf('semi'), ['semi']);
    assert.deepEqual(await observe(), earlier);
    client.destroy();
    await waitFor('its dump to end', async () => (await dumpsOf(root, CDC.user)).length === 0);
  },
);

/**
 * Inserts 300 rows in a transaction that exceeds the socket buffers.
 * @returns a client that has received only the first rows
 */
async function inLargeTransaction(t: TestContext, setup: string): Promise<BinlogClient> {
  const root = await rootOn(t, await bed.primary());
  await root.query(`USE shop; TRUNCATE entry; ${setup}`);
  const client = await connect(t);
  const start = await executed();
  await root.query(`INSERT INTO entry
    WITH RECURSIVE n (i) AS (SELECT 0 UNION SELECT i + 1 FROM n WHERE i < 299)
    SELECT CONCAT('<<', i, '>>'), REPEAT('x', IF(i = 298, 17e6, IF(i % 3, 10, 2e5))) FROM n`);
  await client.query('BEGIN');
  await client.after(start).until(() => client.tokens.length > 0);
  return client;
}

test(
  'a switchover during the streaming of a large transaction neither repeats nor skips rows',
  OPTIONS,
  async (t) => {
    // Each FLUSH changes the table's ID on this member alone, so the next primary logs the same
    // rows with a different table ID.
    const flush = 'FLUSH LOCAL TABLES entry; SELECT 1 FROM entry;';
    const client = await inLargeTransaction(t, flush.repeat(50));
    await bed.switchover();
    await shop.query(insert('next'));
    const numbers = Array.from({ length: 300 }, (_, index) => String(index));
    assert.deepEqual(await client.untilCommitOf('next'), [...numbers, 'next']);
  },
);

/**
 * Causes a failover that discards a commit which no replica has received. The old primary stays
 * frozen until the end of the test.
 * @param meanwhile runs while the commit waits for an acknowledgment
 */
async function undoCommit(
  t: TestContext,
  meanwhile?: (root: Connection) => Promise<unknown>,
): Promise<void> {
  const primary = await bed.primary();
  const replicas = bed.cluster.members.filter((one) => one !== primary);
  const root = await rootOn(t, primary);
  const writer = await rootOn(t, primary);
  const direct = (await connect(t, primary.port)).after(await executed());
  await Promise.all(replicas.map((one) => one.freeze()));
  for (const id of await dumpsOf(root, USERS.replication)) await root.query('KILL ?', [id]);
  await waitFor('no replica', async () => (await dumpsOf(root, USERS.replication)).length === 0);
  await writer.query('USE shop');
  void outcomeOf(writer.query(insert('undone')));
  // Wait until the unacknowledged commit is in the binary log, where a direct client sees it at
  // once.
  await direct.untilCommitOf('undone');
  await meanwhile?.(root);
  await primary.freeze();
  t.after(() => primary.kill('SIGKILL'));
  await Promise.all(replicas.map((one) => one.thaw()));
  await anotherPrimary(bed.operator, primary.name);
  assert.equal(await value(shop, "SELECT COUNT(*) FROM entry WHERE token = '<<undone>>'"), 0);
}

test(
  'a stream continues after a failover, and omits the commit that the failover discarded',
  OPTIONS,
  async (t) => {
    const byGtid = await connect(t);
    const byFile = await connect(t);
    await byGtid.query('SET @master_heartbeat_period = 50000000');
    byGtid.after(await executed());
    byFile.from(await byFile.status());
    await shop.query(insert('before'));
    for (const client of [byGtid, byFile]) await client.untilCommitOf('before');
    await undoCommit(t);
    await shop.query(insert('after'));
    for (const client of [byGtid, byFile])
      assert.deepEqual(await client.untilCommitOf('after'), ['before', 'after']);
    assert.ok(byGtid.types.includes(EVENT.heartbeat));
    await shop.query(insert('later'));
    assert.deepEqual(await (await connect(t)).from(byFile.position, 0).until(), ['later']);
  },
);

slowTest(
  'the binary log stream omits a commit that no replica acknowledged, even if demoting the primary completes that commit locally',
  OPTIONS,
  async (t) => {
    // Use an account with CONNECTION_ADMIN, so that `offline_mode` does not disconnect the stream.
    await bed.asRoot(`SET ROLE ALL; CREATE USER privileged IDENTIFIED BY '${CDC.password}';
    GRANT REPLICATION SLAVE, CONNECTION_ADMIN ON *.* TO privileged`);
    const client = await connect(t, bed.port, { ...CDC, user: 'privileged' });
    await client.after(await executed()).until(() => client.types.length > 0);
    await undoCommit(t, async (root) => {
      // The operator notices `offline_mode`, completes the demotion, and ends this session.
      await root.query('SET GLOBAL offline_mode = ON, GLOBAL rpl_semi_sync_source_enabled = OFF');
      await sleep(500);
    });
    await shop.query(insert('demoted'));
    assert.deepEqual(await client.untilCommitOf('demoted'), ['demoted']);
  },
);

slowTest(
  'a binary log stream fails at a switchover if the new primary has different binlog events for a partly streamed transaction',
  OPTIONS,
  async (t) => {
    const client = await inLargeTransaction(t, 'SET binlog_rows_query_log_events = ON');
    await bed.switchover();
    await assert.rejects(client.untilCommitOf('299'), { errno: 1236, message: /differently/ });
  },
);

slowTest(
  'after a switchover, a client can resume from a binary log position of the previous primary',
  OPTIONS,
  async (t) => {
    const first = await connect(t);
    first.from(await first.status());
    await run(shop, insert('s1'), insert('s2'));
    await first.untilCommitOf('s1');
    await bed.switchover();
    await shop.query(insert('s3'));
    await bed.primary();
    assert.deepEqual(await (await connect(t)).from(first.position, 0).until(), ['s2', 's3']);
  },
);

slowTest('streams a compressed transaction that spans several packets', OPTIONS, async (t) => {
  const start = await executed();
  await bed.asRoot(`SET ROLE ALL; SET binlog_transaction_compression = ON;
    SET cte_max_recursion_depth = 20000; INSERT INTO shop.entry
    WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 18000)
    SELECT CONCAT('<<random', i, '>>'), RANDOM_BYTES(1024) FROM n`);
  const tokens = await (await connect(t)).after(start, 0).until();
  assert.equal(tokens.filter((token) => token.startsWith('random')).length, 18_000);
});

slowTest(
  'the gateway streams binary logs from a replica if the primary has purged them',
  OPTIONS,
  async (t) => {
    const purge = async (member: TestMember): Promise<void> => {
      const root = await rootOn(t, member);
      const gtids = await executed();
      await root.query('DO WAIT_FOR_EXECUTED_GTID_SET(?); FLUSH LOCAL BINARY LOGS', [gtids]);
      await waitFor('the purge', async () => {
        await root.query('PURGE BINARY LOGS TO ?', [await value(root, 'SHOW BINARY LOG STATUS')]);
        return (await rows(root, 'SHOW BINARY LOGS')).length === 1;
      });
    };
    const start = await executed();
    await shop.query(insert('old'));
    await purge(await bed.primary());
    await shop.query(insert('new'));
    assert.deepEqual(await (await connect(t)).after(start, 0).until(), ['old', 'new']);
    for (const member of bed.cluster.members) await purge(member);
    await assert.rejects((await connect(t)).after(start, 0).until(), {
      errno: 1236,
      message: /Take a new snapshot/,
    });

    await bed.asRoot(`USE shop; ${insert('untagged1')}`);
    const withoutTags = (await executed()).replaceAll(/:gw[^,]*/g, '');
    await bed.asRoot(`USE shop; ${insert('untagged2')}`);
    assert.deepEqual(await (await connect(t)).after(withoutTags, 0).until(), ['untagged2']);
  },
);

test('a gateway that stops ends its binary log streams with error 1053', OPTIONS, async (t) => {
  const client = (await connect(t)).after(await executed());
  await client.until(() => client.types.length > 0);
  bed.gateways[0]?.kill('SIGTERM');
  await assert.rejects(client.until(), { errno: 1053, message: /gateway is stopping/ });
});
