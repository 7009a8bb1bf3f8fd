import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Agent } from 'node:http';
import { before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { API_PATH as PATH } from '../../../common/names.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { value } from '../../../testing/harness/replication.ts';
import { type ApiResponse, type Ask, ask, sameResponse, statusesOf } from '../http.ts';
import { count, create, metric, operator, post, primary, stack, webs } from '../shared-stack.ts';
import { addSlowTriggers, slowRow } from '../slow-triggers.ts';

const LIMIT = { timeout: 60_000 };
let edge = '';
before(async () => {
  edge = await stack.startEdge(webs);
});

const keyed = (key: string): Ask => ({ headers: { 'idempotency-key': key } });
const slowPost = (address: string, ms: number, more: Ask = {}): Promise<ApiResponse> =>
  ask(edge, PATH, { method: 'POST', body: slowRow(address, ms), ...more });
const fromNginx = (waited: string): Record<string, string> => ({
  'x-request-id': randomBytes(16).toString('hex'),
  'x-waited': waited,
});
const priceOf = async (id: number): Promise<number> =>
  Number(await value(primary, 'SELECT price FROM property WHERE id = ?', [id]));
const sessionsIn = (state: string): Promise<number> =>
  value(operator, 'SELECT COUNT(*) FROM performance_schema.processlist WHERE state = ?', [state]);

test('slow writes through nginx succeed, and each runs once', LIMIT, async (t) => {
  const ids = await Promise.all(['put', 'put', 'delete', 'delete'].map(create));
  await primary.query(
    "UPDATE property SET suburb_name = 'slow', land_size = 4000 WHERE id IN (?)",
    [ids.slice(2)],
  );
  const runs = await addSlowTriggers(t, primary);
  const [a = '', b = '', c = '', d = ''] = ids.map((id) => `${PATH}/${id}`);
  const body = slowRow('slow PUT', 4000);
  const pending = [
    ask(edge, a, { method: 'PUT', body }),
    ask(edge, b, { method: 'PUT', body, ...keyed('slow') }),
    ask(edge, c, { method: 'DELETE' }),
    ask(edge, d, { method: 'DELETE', ...keyed('slow') }),
  ];
  // Start the inserts one by one, since a batch would run some of them twice.
  for (const [address, ms, more] of [
    ['8 s', 8000, {}],
    ['8 s with a key', 8000, keyed('8 s')],
    ['1.2 s', 1200, {}],
  ] as const) {
    pending.push(slowPost(address, ms, more));
    await sleep(400);
  }
  pending.push(slowPost('8 s with a key', 8000, keyed('8 s')));
  const responses = await Promise.all(pending);
  assert.deepEqual(statusesOf(responses), [200, 200, 204, 204, 201, 201, 201, 201]);
  const replay = await slowPost('8 s with a key', 8000, keyed('8 s'));
  for (const response of [responses[5], responses[7]])
    assert.deepEqual(response && sameResponse(response), sameResponse(replay));
  const addresses = ['slow PUT', 'delete', '8 s', '8 s with a key', '1.2 s'];
  assert.deepEqual(await Promise.all(addresses.map(count)), [2, 0, 1, 1, 1]);
  assert.equal(await runs(), 7);
  assert.match(webs.map((web) => web.log()).join(''), /"status":503.*"Slow request"/);
});

test('a slow write that MySQL refuses gets that error, not a timeout', LIMIT, async (t) => {
  await addSlowTriggers(t, primary);
  await primary.query(`CREATE TRIGGER refuse AFTER INSERT ON property FOR EACH ROW
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'refused'`);
  t.after(() => primary.query('DROP TRIGGER refuse'));
  assert.equal((await slowPost('refused', 1500)).status, 422);
  assert.equal(await count('refused'), 0);
});

test('the delays of concurrent slow inserts do not add up', LIMIT, async (t) => {
  const runs = await addSlowTriggers(t, primary);
  const responses = await Promise.all(
    Array.from({ length: 40 }, (_, index) =>
      index % 2 === 0
        ? slowPost('crowd', 3000)
        : ask(edge, PATH, { method: 'POST', body: { address: 'crowd' } }),
    ),
  );
  assert.deepEqual(new Set(statusesOf(responses)), new Set([201]));
  assert.equal(await count('crowd'), 40);
  await waitFor(
    'the abandoned batches to stop',
    async () => (await sessionsIn('User sleep')) === 0,
  );
  assert.ok((await runs()) < 32, 'an abandoned batch does not run all its rows');
});

test('a write that arrives after its deadline is not sent to MySQL', LIMIT, async () => {
  const sent = (): Promise<number> => metric('holdfast_writes_per_transaction_sum');
  const begun = await sent();
  const { status, headers } = await post('too late', fromNginx('10.001'));
  assert.deepEqual([status, headers['x-accel-redirect']], [503, undefined]);
  assert.equal((await post('in time', fromNginx('5.000'))).status, 201);
  assert.deepEqual([await count('too late'), (await sent()) - begun], [0, 1]);
});

test('a write that is blocked until after its deadline does not commit', LIMIT, async () => {
  const id = await create('blocked');
  using locker = await stack.connect(0, 'migration');
  await locker.query('LOCK TABLES property WRITE');
  const put = { method: 'PUT', body: { address: 'blocked', price: 200 } };
  const response = await ask(webs[0].url, `${PATH}/${id}`, { ...put, headers: fromNginx('9.500') });
  assert.equal(response.status, 503);
  await locker.query('UPDATE property SET price = 300 WHERE id = ?', [id]);
  await locker.query('UNLOCK TABLES');
  // This lock waits for any transaction that was blocked.
  await locker.query('LOCK TABLES property WRITE');
  await locker.query('UNLOCK TABLES');
  assert.equal(await priceOf(id), 300);
});

test(
  'a paused process does not apply a write from a keep-alive connection that nginx has closed',
  LIMIT,
  async (t) => {
    const [paused, other] = webs;
    const id = await create('paused');
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const put = (price: number, { url } = paused, more: Ask = { agent }): Promise<ApiResponse> => {
      const body = { address: 'paused', price };
      return ask(url, `${PATH}/${id}`, {
        method: 'PUT',
        body,
        headers: fromNginx('0.000'),
        ...more,
      });
    };
    const handled = (): number => paused.log().split(`"path":"${PATH}/${id}"`).length - 1;
    assert.equal((await put(100)).status, 200);
    await paused.kill('SIGSTOP');
    t.after(() => paused.kill('SIGCONT'));
    const old = assert.rejects(put(200));
    // Give up as nginx does.
    await sleep(2000);
    agent.destroy();
    await old;
    assert.equal((await put(300, other, {})).status, 200);
    await paused.kill('SIGCONT');
    await waitFor('the old request to be handled', () => handled() === 2);
    assert.equal(await priceOf(id), 300);
  },
);
