import assert from 'node:assert/strict';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { value } from '../../../testing/harness/replication.ts';
import { type ApiResponse, ask, cookieOf } from '../http.ts';
import { SOURCE, type TestWeb, runService } from '../servers.ts';
import {
  only,
  primaries,
  second,
  single,
  sqlOn,
  stack,
  startWeb,
  third,
  useThreeShards,
  variablesOf,
} from '../sharded-stack.ts';

// Tests a resource with `shard` in its definition, using a modified copy of the service.

const LIMIT = { timeout: 120_000 };
const PATH = '/api/booking';

const root = temporaryDirectory('holdfast-placement-');
const source = join(root, 'service');
cpSync(SOURCE, source, { recursive: true });
for (const name of ['common', 'node_modules', 'package.json'])
  symlinkSync(join(SOURCE, '..', name), join(root, name));
cpSync(join(source, 'property'), join(source, 'booking'), { recursive: true });
const line = "export { routes as booking } from './booking/routes.ts';\n";
writeFileSync(join(source, 'resources.ts'), line, { flag: 'a' });

/** Places `booking` on the given shard, for processes that start after this call. */
function place(shard?: number): void {
  const definition = readFileSync(join(SOURCE, 'property/fields-and-order.ts'), 'utf8');
  const head = `name: 'booking',${shard === undefined ? '' : ` shard: ${shard},`}`;
  const file = join(source, 'booking/fields-and-order.ts');
  writeFileSync(file, definition.replace("name: 'property',", head));
}

function start(t: TestContext, shard?: number): Promise<TestWeb> {
  place(shard);
  return startWeb(t, 3, {}, source);
}

const onEachShard = (sql: string): Promise<readonly number[]> =>
  Promise.all(
    primaries.map(async (member) => {
      using connection = await sqlOn(member);
      return Number(await value(connection, sql));
    }),
  );

const detailOf = (response: ApiResponse): string => (response.json() as { detail: string }).detail;
const addresses = (response: ApiResponse): readonly string[] =>
  (response.json() as { address: string }[]).map(({ address }) => address);

/** Repeats a request until it has this status. */
async function untilStatus(url: string, path: string, status: number): Promise<ApiResponse> {
  let response = await ask(url, path);
  await waitFor(
    `${status} from ${path}`,
    async () => response.status === status || (response = await ask(url, path)).status === status,
    60_000,
  );
  return response;
}

test('a resource on a shard that the installation lacks is refused at startup', LIMIT, async () => {
  place(3);
  await assert.rejects(runService(variablesOf(3), source), {
    code: 78,
    stderr: /booking is placed on shard 3, but .* the shards 0 to 2\. Set mysql\.shards to 4/,
  });
});

test('a resource moves from shard 0 to shard 1', async (parent) => {
  await useThreeShards();

  await parent.test(
    'a resource without a shard setting stores its rows on shard 0',
    LIMIT,
    async (t) => {
      place();
      await Promise.all([{}, only(second), only(third)].map((one) => stack.migrate(one, source)));
      const { url } = await start(t);
      const created = await ask(url, PATH, { method: 'POST', body: { address: 'default' } });
      assert.deepEqual(await onEachShard('SELECT COUNT(*) FROM booking'), [1, 0, 0]);
      await ask(url, String(created.headers.location), { method: 'DELETE' });
      // Cache a response from shard 0 in Redis, as a setup for the next test. That test moves this API
      // resource, now empty, to shard 1. The API must then ignore the cached response, whose
      // replication position is valid only on shard 0.
      const headers = { 'cache-control': 'no-cache' };
      assert.deepEqual(addresses(await ask(url, PATH, { headers })), []);
    },
  );

  await parent.test(
    'a resource assigned to shard 1 uses that shard for its rows, idempotency keys, read-your-writes cookie and change feed',
    LIMIT,
    async (t) => {
      const [a, b] = await Promise.all([start(t, 1), start(t, 1)]);
      assert.deepEqual(addresses(await untilStatus(b.url, PATH, 200)), []);
      await untilStatus(a.url, PATH, 200);
      const keys = 'SELECT COUNT(*) FROM idempotency_key';
      const before = await onEachShard(keys);
      const post = {
        method: 'POST',
        body: { address: 'Ada' },
        headers: { 'idempotency-key': 'a' },
      };
      const created = await ask(a.url, PATH, post);
      const again = await ask(b.url, PATH, post);
      assert.deepEqual([created.status, again.status, again.body], [201, 201, created.body]);
      assert.deepEqual(await onEachShard('SELECT COUNT(*) FROM booking'), [0, 1, 0]);
      const added = (await onEachShard(keys)).map((count, shard) => count > (before[shard] ?? 0));
      assert.deepEqual(added, [false, true, false]);

      const cookie = cookieOf(created);
      assert.match(cookie, /^holdfast_seen_1=/);
      assert.deepEqual(addresses(await ask(b.url, PATH, { headers: { cookie } })), ['Ada']);
      assert.equal((await ask(b.url, `${PATH}/1`, { headers: { cookie } })).status, 200);
      using sql = await sqlOn(second);
      await sql.query("UPDATE booking SET address = 'Grace'");
      await waitFor('the cached list to change', async () =>
        addresses(await ask(b.url, PATH)).includes('Grace'),
      );
      const metrics = await b.metrics();
      assert.deepEqual(metrics.match(/(?<=bypassed\{table="booking",)[^}]*/g), ['shard="1"']);
    },
  );

  await parent.test(
    'requests for an API resource get 503 instead of an empty result if the resource has rows outside its configured shard',
    LIMIT,
    async (t) => {
      const web = await start(t, 2);
      const reason = /booking is placed on shard 2, but its table has rows on shard 1.*"shard: 1"/;
      await waitFor('the refusal', async () => {
        const response = await ask(web.url, PATH);
        assert.equal(response.status, 503);
        return reason.test(detailOf(response));
      });
      for (const response of [
        await ask(web.url, `${PATH}/1`),
        await ask(web.url, PATH, { method: 'POST', body: { address: 'lost' } }),
        await ask(web.url, '/startupz'),
      ])
        assert.match(detailOf(response), reason);
      assert.match(web.log(), /has rows on shard 1/);
      await untilStatus(web.url, '/api/property', 200);
    },
  );

  await parent.test(
    'while one shard is down, a newly started API process serves a resource from another shard only if the resource already has rows there',
    LIMIT,
    async (t) => {
      await second.freeze();
      t.after(second.thaw);
      const moved = await start(t);
      const response = await ask(moved.url, PATH);
      assert.deepEqual(
        [response.status, detailOf(response)],
        [503, 'Resource booking may have rows on shard 1, which has no primary. Retry the request'],
      );
      await second.thaw();
      await third.freeze();
      t.after(third.thaw);
      const web = await start(t, 1);
      assert.deepEqual(addresses(await untilStatus(web.url, PATH, 200)), ['Grace']);
    },
  );

  await parent.test(
    'after an API resource moves to another shard, requests for the resource get 503 if new rows appear on the old shard',
    LIMIT,
    async (t) => {
      const { url } = await start(t, 1);
      await untilStatus(url, PATH, 200);
      using sql = await sqlOn(primaries[0]);
      await sql.query("INSERT INTO booking (address) VALUES ('late')");
      assert.match(detailOf(await untilStatus(url, PATH, 503)), /has rows on shard 0/);
      await sql.query('DELETE FROM booking');
      await untilStatus(url, PATH, 200);
    },
  );
});

test(
  "requests for an API resource get 503 while the resource's shard is still being added",
  LIMIT,
  async (t) => {
    place(1);
    await stack.migrate(only(single), source);
    const variables = { ...only(single), MYSQL_SHARDS_WANTED: '2' };
    const web = await stack.startWeb('early', variables, source);
    t.after(() => web.kill('SIGKILL'));
    assert.match(detailOf(await ask(web.url, PATH)), /shard 1, which is not in use yet/);
    await untilStatus(web.url, '/api/property', 200);
  },
);
