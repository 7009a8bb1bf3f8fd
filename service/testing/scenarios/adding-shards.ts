import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membersText } from '../../../common/mysql/members.ts';
import { API_PATH } from '../../../common/names.ts';
import type { Client } from '../../../mysql-client/index.ts';
import { freePorts } from '../../../proof/harness/ports.ts';
import { value } from '../../../proof/harness/replication.ts';
import type { TestMember } from '../../../proof/harness/servers.ts';
import { waitFor } from '../../../proof/harness/wait.ts';
import type { WriteLimits } from '../../http/waiting-writes.ts';
import { Creates } from '../../shards/creates.ts';
import { grow } from '../../shards/grow.ts';
import { ShardMap } from '../../shards/known-map.ts';
import { routeOf, shardOfId } from '../../shards/map.ts';
import { type ApiResponse, ask, sameResponse, statusesOf } from '../http.ts';
import { promote } from '../promote.ts';
import { clientsOf, sqlOn, stack, startWeb } from '../shards.ts';
import { runService } from '../stack.ts';

// Tests the race conditions in which adding a shard could duplicate or hide a row.

const LIMIT = { timeout: 120_000 };
const [first, heir, follower] = stack.mysql.members;
const signal = (): AbortSignal => AbortSignal.timeout(60_000);
const quietly = (): void => undefined;

/**
 * Finds a key that moves from shard 0 through `owners` (such as "1,2") as shards 1 and 2 are added.
 */
function keyThrough(prefix: string, owners: string): string {
  for (let index = 0; ; index += 1) {
    const key = `${prefix} ${index}`;
    const { moves } = routeOf(key, 3);
    if (moves.map(({ to }) => to).join() === owners) return key;
  }
}

const insert = (db: Client, limits: WriteLimits) =>
  db.insert('property', { address: limits.once }, limits);

/** Creates a row as a newly started process does. */
async function create(shards: number, once: string, work = insert): Promise<number> {
  await using clients = await clientsOf(shards);
  await waitFor(
    'a replica for lookups',
    async () => (clients[0]?.topology.replicas().length ?? 0) > 0,
  );
  const creates = new Creates(clients, new ShardMap(clients));
  return (await creates.run(work, { once, signal: signal() })).result.id;
}

const post = (url: string, key: string, address = key) =>
  ask(url, API_PATH, { method: 'POST', body: { address }, headers: { 'idempotency-key': key } });

async function generationOn(member: TestMember | undefined): Promise<number> {
  using connection = await sqlOn(member);
  return await value(connection, 'SELECT generation FROM shard_routing');
}

/** Wraps clients so that they run `hook` before they advance a routing row. */
const beforeAdvance = (
  clients: readonly Client[],
  hook: (shard: number, generation: unknown) => Promise<void>,
): readonly Client[] =>
  clients.map((db, shard) =>
    Object.assign(Object.create(null) as Client, {
      topology: db.topology,
      write: async (...args: Parameters<Client['write']>) => {
        await hook(shard, args[1]?.[0]);
        return db.write(...args);
      },
    }),
  );

const KEYS = Array.from({ length: 30 }, (_, index) => `before ${index}`);
const movesTwice = keyThrough('twice', '1,2');
let firstResponses: readonly ApiResponse[] = [];
let movesTwiceId = 0;

test(
  'until a new shard is given its share of the idempotency keys, all rows are created on shard 0',
  LIMIT,
  async (t) => {
    const web = await startWeb(t, 1);
    firstResponses = await Promise.all(KEYS.map((key) => post(web.url, key)));
    assert.deepEqual([...new Set(statusesOf(firstResponses))], [201]);
    movesTwiceId = await create(2, movesTwice);
    assert.equal(shardOfId(movesTwiceId), 0);
  },
);

test(
  'no POST is duplicated if shard 1 is added while replicas lag and a web process is frozen',
  LIMIT,
  async (t) => {
    const lagging = keyThrough('lagging', '1');
    const frozenKey = keyThrough('frozen', '1');
    using a = await sqlOn(heir);
    using b = await sqlOn(follower);
    const onReplicas = (sql: string) => Promise.all([a.query(sql), b.query(sql)]);
    // Make the replicas lag with a table lock. If their appliers were stopped, the client would no
    // longer read from them.
    await onReplicas('LOCK TABLES property READ');
    const laggingId = await create(2, lagging);

    const routed = Promise.withResolvers<void>();
    const thawed = Promise.withResolvers<void>();
    const frozen = create(2, frozenKey, async (db, limits) => {
      routed.resolve();
      await thawed.promise;
      return insert(db, limits);
    });
    await routed.promise;
    await using clients = await clientsOf(2);
    await grow(clients, quietly, signal());

    await t.test(
      "the lookup of an idempotency key on its old shard ignores a replica that has not applied the key's move",
      async () => {
        assert.equal(await create(2, lagging), laggingId);
      },
    );
    await onReplicas('UNLOCK TABLES');

    await t.test(
      "a frozen process that resumes with an outdated shard map does not insert on the key's previous shard",
      async () => {
        const id = await create(2, frozenKey).finally(thawed.resolve);
        assert.equal(shardOfId(id), 1);
        assert.equal(await frozen, id);
      },
    );
  },
);

const secondMove = keyThrough('second move', '1,2');

test(
  'adding shard 2 completes even if the primary of shard 0 dies while handing over its idempotency keys',
  LIMIT,
  async (t) => {
    const secondMoveId = await create(2, secondMove);
    const outdated = await startWeb(t, 2);
    const current = await startWeb(t, 3);
    assert.equal((await ask(outdated.url, API_PATH)).status, 200);

    // `inFlight` imitates a running POST, whose shared lock on the routing row blocks the key
    // handover.
    await using clients = await clientsOf(3);
    using inFlight = await sqlOn(first);
    await inFlight.query('UPDATE shard_routing SET shards = 3');
    const reached = Promise.withResolvers<void>();
    let atNextHandover: number | undefined;
    const observed = beforeAdvance(clients, async (shard, generation) => {
      if (shard === 1 && generation === 3) atNextHandover ??= await generationOn(heir);
      if (shard !== 0 || generation !== 2) return;
      await inFlight.query('BEGIN');
      await inFlight.query('SELECT * FROM shard_routing FOR SHARE');
      reached.resolve();
    });
    const growing = grow(observed, quietly, signal());
    await reached.promise;
    const blocked = `SELECT COUNT(*) FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'`;
    using observer = await sqlOn(first);
    await waitFor(
      'the handover to wait',
      async () => (await value<number>(observer, blocked)) > 0,
      30_000,
      200,
    );
    await first?.kill('SIGKILL');
    assert.ok(heir && follower);
    await promote(heir, [follower], 2);
    await growing;
    assert.equal(atNextHandover, 2, 'the next handover began before the successor had this one');
    assert.equal(await generationOn(heir), 3);

    await t.test(
      "a POST that is retried after shards were added gets its original response from the key's previous shard",
      async () => {
        const again = await Promise.all(KEYS.map((key) => post(current.url, key)));
        assert.deepEqual(again.map(sameResponse), firstResponses.map(sameResponse));
        const quoted = await Promise.all(KEYS.map((key) => post(current.url, `"${key}"`, key)));
        assert.deepEqual(quoted.map(sameResponse), firstResponses.map(sameResponse));
        const reused = await Promise.all(KEYS.map((key) => post(current.url, key, 'another')));
        assert.deepEqual([...new Set(statusesOf(reused))], [422]);
      },
    );

    await t.test(
      'an idempotency key that changed shards twice is found on either previous shard',
      async () => {
        assert.deepEqual([movesTwiceId, secondMoveId].map(shardOfId), [0, 1]);
        assert.equal(await create(3, movesTwice), movesTwiceId);
        assert.equal(await create(3, secondMove), secondMoveId);
      },
    );

    await t.test(
      'a process that does not know a new shard responds with 503, not with 404 or an incomplete list',
      async () => {
        const id = await create(3, keyThrough('unknown', '2'));
        const late = { 'x-request-id': '0'.repeat(32), 'x-waited': '9.5' };
        const statuses = [
          await ask(outdated.url, `${API_PATH}/${id}`),
          await ask(outdated.url, `${API_PATH}/${id}`, { method: 'DELETE', headers: late }),
          await ask(outdated.url, API_PATH),
        ].map(({ status }) => status);
        assert.deepEqual(statuses, [503, 503, 503]);
        assert.equal((await ask(current.url, `${API_PATH}/${id}`)).status, 200);
        assert.equal(
          (await ask(current.url, `${API_PATH}/${Number.MAX_SAFE_INTEGER}`)).status,
          404,
        );
      },
    );
  },
);

test('a process configured for one shard refuses to run on sharded data', LIMIT, async () => {
  const [port, metricsPort] = await freePorts(2);
  const env = { ...stack.environment, PORT: String(port), METRICS_PORT: String(metricsPort) };
  const { members } = stack.mysql;
  // Run twice: with all members, and without the primary, so that a replica must reveal the shard
  // count.
  for (const known of [members, members.filter((member) => member !== heir)]) {
    await assert.rejects(runService({ ...env, MYSQL_MEMBERS: membersText(known) }), {
      code: 78,
      stdout: /The data has 3 shards/,
    });
  }
});

test(
  'if a shard loses the record of handing over its idempotency keys, the handover is repeated without duplicating a row',
  LIMIT,
  async () => {
    const key = keyThrough('undone', '2');
    const id = await create(3, key);
    await using clients = await clientsOf(3);
    const map = new ShardMap(clients);
    await map.reload();
    using primary = await sqlOn(heir);
    await primary.query('UPDATE shard_routing SET generation = 1');
    const { result } = await new Creates(clients, map).run(insert, { once: key, signal: signal() });
    assert.equal(result.id, id);
    await map.read(0);
    await waitFor('the routing row to be reconciled', async () => (await generationOn(heir)) === 3);
  },
);
