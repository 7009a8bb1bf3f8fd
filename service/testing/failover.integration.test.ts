import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { afterEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { API_PATH } from '../../common/names.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { promote } from '../../testing/harness/promote.ts';
import { follow, value } from '../../testing/harness/replication.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { type ApiResponse, almostOver, ask, sameResponse, statusesOf } from './http.ts';
import { startLoad } from './load.ts';
import { post, stack, webs } from './shared-stack.ts';

const LIMIT = { timeout: 90_000 };
const [web] = webs;
const URLS = webs.map(({ url }) => url);
/** The members, with the current primary first. */
let members = stack.mysql.members as readonly [TestMember, TestMember, TestMember];
let epoch = 1;
const open: Connection[] = [];
afterEach(() => {
  for (const connection of open.splice(0)) connection.destroy();
});

async function operator(member: TestMember, database = 'holdfast'): Promise<Connection> {
  const connection = await member.connect('operator', { database });
  open.push(connection);
  return connection;
}

/**
 * Promotes the next member.
 * @param mayOpen the new primary accepts clients only after this promise settles
 */
async function takeOver(mayOpen?: Promise<unknown>): Promise<void> {
  const [old, next, other] = members;
  epoch += 1;
  await promote(next, [other], epoch, mayOpen);
  members = [next, other, old];
}

/** Wipes the old primary, which may have errant transactions, and adds it back as a replica. */
async function replaceOld(): Promise<void> {
  const [primary, , old] = members;
  await old.kill('SIGKILL');
  rmSync(old.dataDir, { recursive: true });
  await old.start();
  const replica = await operator(old, 'mysql');
  const source = await operator(primary);
  await follow(replica, primary);
  const executed = await value<string>(source, 'SELECT @@global.gtid_executed');
  await replica.query('SELECT WAIT_FOR_EXECUTED_GTID_SET(?, 30)', [executed]);
  await replica.query('SET GLOBAL offline_mode = OFF');
}

const keyed = (address: string, headers = {}, to = web): Promise<ApiResponse> =>
  post(address, { 'idempotency-key': address, ...headers }, to);

const count = async (address: string): Promise<number> =>
  value<number>(await operator(members[0]), 'SELECT COUNT(*) FROM property WHERE address = ?', [
    address,
  ]);

/** Asserts that every acknowledged write is stored, and that no write is stored twice. */
async function assertOnce(acknowledged: readonly string[]): Promise<void> {
  const sql = 'SELECT address, COUNT(*) AS n FROM property GROUP BY address';
  const [rows] = await (await operator(members[0])).query<RowDataPacket[]>(sql);
  const times = new Map(rows.map(({ address, n }) => [String(address), Number(n)]));
  for (const address of acknowledged) assert.equal(times.get(address), 1, address);
  for (const [address, n] of times) if (address.startsWith('load ')) assert.equal(n, 1, address);
}

/** Stops replication, so that no replica acknowledges the primary's commits. */
async function cutReplicas(): Promise<void> {
  for (const member of members.slice(1)) await member.run('STOP REPLICA IO_THREAD');
}

/**
 * Resolves when this session's commit waits for a semi-sync ACK, or is queued behind such a commit.
 */
async function commitHangs({ threadId }: Connection): Promise<void> {
  const primary = await operator(members[0]);
  await waitFor('the commit to hang', async () => {
    const [rows] = await primary.query<RowDataPacket[]>('SHOW PROCESSLIST');
    const state = String(rows.find(({ Id }) => Id === threadId)?.['State']);
    return /^Waiting for semi-sync ACK|^waiting for handler commit$/.test(state);
  });
}

test('no request through nginx fails during nine seconds without a primary', LIMIT, async (t) => {
  const end = startLoad([await stack.startEdge(webs)], { writers: 8, readers: 8 });
  await sleep(500);
  // Start the nine-second timer before the kill: writes stall at once, but mysqld may take a while
  // to exit.
  const nineSeconds = sleep(9000);
  await Promise.all([members[0].kill('SIGKILL'), sleep(7000)]);
  await takeOver(nineSeconds);
  // Restore the old primary even if this test fails, because later tests need three members.
  t.after(replaceOld);
  await sleep(500);
  const { failures, acknowledged, olderReads } = await end();
  assert.deepEqual(failures, []);
  assert.ok(olderReads > 100, 'reads went on and said that they may be older');
  await assertOnce(acknowledged);
  // Retry, because on a busy machine a slow primary can still make one read fall back to a replica.
  const isFresh = async (): Promise<boolean> =>
    (await ask(web.url, API_PATH)).headers['x-freshness'] === undefined;
  await waitFor('reads that show everything again', isFresh);
  const metrics = await web.metrics();
  assert.match(metrics, /holdfast_failovers_seen_total 1/);
  assert.match(metrics, /holdfast_primary_epoch 2/);
});

test('writes continue after kill -9 of the primary, and each is applied once', LIMIT, async () => {
  const end = startLoad(URLS, { writers: 0, readers: 4 });
  const responses = new Map<string, ApiResponse>();
  const over = new AbortController();
  const writers = Array.from({ length: 64 }, async (_, writer) => {
    for (let turn = 0; !over.signal.aborted; turn += 1) {
      const address = `load ${writer} ${turn}`;
      responses.set(address, await keyed(address, {}, webs[writer % 2]));
    }
  });
  await sleep(700);
  await members[0].kill('SIGKILL');
  await takeOver();
  const enough = responses.size + 500;
  await waitFor('writes on the new primary', () => responses.size > enough);
  over.abort();
  await Promise.all(writers);
  assert.deepEqual((await end()).failures, []);
  for (const { status, body } of responses.values()) assert.equal(status, 201, body);
  const [rows] = await (
    await operator(members[0])
  ).query<RowDataPacket[]>(
    "SELECT address, id FROM property WHERE address REGEXP '^load [0-9]+ [0-9]+$'",
  );
  const found = rows.map(({ address, id }) => `${address} ${API_PATH}/${id}`);
  const reported = [...responses].map(
    ([key, { headers }]) => `${key} ${String(headers['location'])}`,
  );
  assert.deepEqual(found.toSorted(), reported.toSorted());
  await Promise.all(
    [...responses]
      .slice(-200)
      .map(async ([address, response]) =>
        assert.deepEqual(sameResponse(await keyed(address, {}, webs[1])), sameResponse(response)),
      ),
  );
  await replaceOld();
});

test('no request fails during a switchover that takes the primary offline', LIMIT, async () => {
  const end = startLoad(URLS, { writers: 8, readers: 4 });
  await sleep(500);
  const old = await operator(members[0]);
  await old.query('SET GLOBAL offline_mode = ON');
  await old.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF');
  await old.query('SET GLOBAL super_read_only = ON');
  await takeOver();
  await sleep(500);
  const { failures, acknowledged } = await end();
  assert.deepEqual(failures, []);
  await assertOnce(acknowledged);
  await replaceOld();
});

test(
  'stale-role-reads: the API does not read from a frozen primary that resumes after a failover',
  LIMIT,
  async () => {
    const [frozen] = members;
    const end = startLoad(URLS, { writers: 8, readers: 4 });
    await sleep(300);
    await frozen.freeze();
    await sleep(500);
    await takeOver();
    for (const { name, metrics } of webs) {
      await waitFor(`${name} to know the new primary`, async () =>
        (await metrics()).includes(`holdfast_primary_epoch ${epoch}`),
      );
    }
    await frozen.thaw();
    // Writes buffered in the old primary's sockets now run, and wait forever for a replica's
    // acknowledgment. Disable semisynchronous replication to make those writes visible, so that the
    // test can detect any API read from the old primary.
    await sleep(500);
    const old = await operator(frozen);
    await old.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF');
    await old.query("INSERT INTO property (id, address) VALUES (1000000, 'of the old primary')");
    await sleep(300);
    const { failures, acknowledged } = await end();
    assert.deepEqual(failures, []);
    await assertOnce(acknowledged);
    for (let round = 0; round < 20; round += 1) {
      for (const url of URLS) assert.equal((await ask(url, `${API_PATH}/1000000`)).status, 404);
    }
    assert.equal((await keyed('after it all')).status, 201);
    assert.equal(await count('after it all'), 1);
    await replaceOld();
  },
);

test(
  'replay-acks: if only the restarted primary has a write, retrying the write returns 503 until a replica acknowledges it',
  LIMIT,
  async () => {
    await cutReplicas();
    assert.equal((await keyed('mine', almostOver())).status, 503);
    const [primary, ...replicas] = members;
    await primary.kill('SIGKILL');
    await primary.start();
    // Simulate a faulty operator, which makes the primary writable although no replica is
    // acknowledging commits.
    const connection = await operator(primary);
    await connection.query('SET GLOBAL rpl_semi_sync_source_enabled = ON');
    for (const closed of ['super_read_only', 'read_only', 'offline_mode'])
      await connection.query(`SET GLOBAL ${closed} = OFF`);
    assert.equal(await count('mine'), 1, 'recovery has committed it');
    const replay = await keyed('mine', almostOver());
    assert.equal(replay.status, 503, replay.body);
    for (const member of replicas) await follow(await operator(member), primary);
    await waitFor('an acknowledgment', async () => (await keyed('mine')).status === 201);
    assert.equal(await count('mine'), 1);
  },
);

test(
  "no-op-acks, sigterm-ok: no write is confirmed without a replica's acknowledgment",
  LIMIT,
  async () => {
    const path = String((await keyed('known')).headers['location']);
    const put = (address: string, more = {}): Promise<ApiResponse> =>
      ask(web.url, path, {
        method: 'PUT',
        body: { address },
        headers: { ...almostOver(), ...more },
      });
    await cutReplicas();
    const responses = await Promise.all([
      keyed('known', almostOver()),
      put('known'),
      put('x', { 'if-match': '"00000000000000000000000000000000"' }),
      ask(web.url, `${API_PATH}/999999999`, { method: 'DELETE', headers: almostOver() }),
    ]);
    assert.deepEqual(statusesOf(responses), [503, 503, 503, 503]);

    const plain = await members[0].connect('migration', { port: 'normal', database: 'holdfast' });
    open.push(plain);
    const lie = plain.query("INSERT INTO property (address) VALUES ('plain')");
    const hung = Promise.all(
      Array.from({ length: 8 }, (_, index) => keyed(`stopped ${index}`, almostOver())),
    );
    await commitHangs(plain);
    const stopped = members[0].kill('SIGTERM');
    // On SIGTERM, mysqld reports a waiting commit as successful although no replica has the row.
    // The direct MySQL client gets that false success, but writes through the API must get 503.
    const first = await Promise.race([lie, hung]);
    assert.equal(first[0]?.constructor.name, 'ResultSetHeader', 'the writes must still wait then');
    assert.deepEqual(new Set(statusesOf(await hung)), new Set([503]));
    await stopped;
  },
);
