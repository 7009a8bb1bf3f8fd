import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client } from '../../../common/mysql-client/index.ts';
import { membersText } from '../../../common/mysql/members.ts';
import { API_PATH } from '../../../common/names.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { value } from '../../../testing/harness/replication.ts';
import type { TestMember } from '../../../testing/harness/servers.ts';
import type { WriteLimits } from '../../http/waiting-writes.ts';
import { Creates } from '../../shards/creates.ts';
import { grow } from '../../shards/grow.ts';
import { ShardMap } from '../../shards/known-map.ts';
import { routeOf, shardOfId } from '../../shards/map.ts';
import { type ApiResponse, ask, sameResponse, statusesOf } from '../http.ts';
import { runService } from '../servers.ts';
import {
  clientsOf,
  failOverShard0,
  sqlOn,
  stack,
  startWeb,
  useThreeShards,
} from '../sharded-stack.ts';

// Tests the race conditions in which adding a shard could duplicate or hide a row.

const LIMIT = { timeout: 120_000 };
const [first, heir, follower] = stack.mysql.members;
const signal = (): AbortSignal => AbortSignal.timeout(60_000);
const quietly = (): void => undefined;

/**
 * Finds an idempotency key that starts on shard 0, and is reassigned as shards 1 and 2 are added.
 * @param owners the shards to which the key must be reassigned, in order, such as "1,2"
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

/** Creates a row with fresh clients and a fresh shard map, as a newly started web process would. */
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

/**
 * Wraps each shard's client so that `hook` runs before the client increases the generation in
 * `shard_routing`.
 */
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

test('an installation grows from one shard to three', async (parent) => {
  await parent.test(
    'POSTs create all rows on shard 0 until a share of the idempotency keys is routed to the new shard',
    LIMIT,
    async (t) => {
      const web = await startWeb(t, 1);
      firstResponses = await Promise.all(KEYS.map((key) => post(web.url, key)));
      assert.deepEqual([...new Set(statusesOf(firstResponses))], [201]);
      movesTwiceId = await create(2, movesTwice);
      assert.equal(shardOfId(movesTwiceId), 0);
    },
  );

  await parent.test(
    'no POST is duplicated if shard 1 is added while replicas lag and a web process is frozen',
    LIMIT,
    async (t) => {
      const lagging = keyThrough('lagging', '1');
      const frozenKey = keyThrough('frozen', '1');
      using a = await sqlOn(heir);
      using b = await sqlOn(follower);
      const onReplicas = (sql: string) => Promise.all([a.query(sql), b.query(sql)]);
      // Make the replicas lag with a table lock. The test needs the service to query a lagging
      // replica, and the service would skip a replica whose applier thread is stopped.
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
        "a POST that is retried after a shard was added returns the original row, even if the old shard's replicas do not have that row yet",
        async () => {
          assert.equal(await create(2, lagging), laggingId);
        },
      );
      await onReplicas('UNLOCK TABLES');

      await t.test(
        'a web process that was frozen while a shard was added does not insert a duplicate row on the old shard when it resumes',
        async () => {
          const id = await create(2, frozenKey).finally(thawed.resolve);
          assert.equal(shardOfId(id), 1);
          assert.equal(await frozen, id);
        },
      );
    },
  );

  const secondMove = keyThrough('second move', '1,2');

  await parent.test(
    'adding shard 2 completes even if the primary of shard 0 dies while idempotency keys are being reassigned to shard 2',
    LIMIT,
    async (t) => {
      const secondMoveId = await create(2, secondMove);
      const outdated = await startWeb(t, 2);
      const current = await startWeb(t, 3);
      assert.equal((await ask(outdated.url, API_PATH)).status, 200);

      // `inFlight` imitates a running POST. Its shared lock on `shard_routing` keeps shard 0 from
      // handing idempotency keys over to the new shard.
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
      await failOverShard0();
      await growing;
      assert.equal(atNextHandover, 2, 'the next handover began before the successor had this one');
      assert.equal(await generationOn(heir), 3);

      await t.test(
        'a POST that is retried after shards were added gets the original response from the shard that stored its idempotency key',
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
        'a retried POST returns the original row even if its idempotency key was rerouted from shard 0 to shard 1 and then to shard 2',
        async () => {
          assert.deepEqual([movesTwiceId, secondMoveId].map(shardOfId), [0, 1]);
          assert.equal(await create(3, movesTwice), movesTwiceId);
          assert.equal(await create(3, secondMove), secondMoveId);
        },
      );

      await t.test(
        "a web process that is not configured for a new shard returns 503 for that shard's rows, instead of 404 or an incomplete list",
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
});

test(
  'the API service refuses to start if it is configured for one shard but the data has three',
  LIMIT,
  async () => {
    await useThreeShards();
    const [port, metricsPort] = await freePorts(2);
    const env = { ...stack.environment, PORT: String(port), METRICS_PORT: String(metricsPort) };
    const { members } = stack.mysql;
    // Start the service twice: with the addresses of all members, and then with only the replicas'
    // addresses. The second start checks that the service can also read the shard count from a
    // replica.
    for (const known of [members, members.filter((member) => member !== heir)]) {
      await assert.rejects(runService({ ...env, MYSQL_MEMBERS: membersText(known) }), {
        code: 78,
        stdout: /The data has 3 shards/,
      });
    }
  },
);

test(
  "if a shard's routing row is reset to an older version, a retried POST creates no duplicate, and the routing row is repaired",
  LIMIT,
  async () => {
    await useThreeShards();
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
