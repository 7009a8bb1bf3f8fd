import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMetrics, type GatewayMetrics } from '../../gateway/metrics.ts';
import { waitingText } from '../world/gateway.ts';
import { entryOfEpisode, GatewayWatch } from './gateway-watch.ts';

const ZERO = { held: 0, resume: 0, replay: 0, committed: 0, abort: 0, close: 0 };

/** Watches two real metrics registries. Set `starts[i]` to null to make gateway i unresponsive. */
function watched() {
  const watch = new GatewayWatch();
  const gateways: [GatewayMetrics, GatewayMetrics] = [createMetrics(), createMetrics()];
  const starts: (string | null)[] = ['a', 'b'];
  let at = 0;
  const poll = async () => {
    const processes = await Promise.all(
      gateways.map(async ({ registry }, index) => ({
        name: `gateway-${index}`,
        start: starts[index] ?? '',
        metrics: starts[index] === null ? null : await registry.metrics(),
      })),
    );
    return watch.update({ address: 'db:1', readAddress: 'db:2', processes }, (at += 1000));
  };
  return { watch, gateways, starts, poll };
}

test('the dashboard logs one summary per failover, with the total of delayed statements and recovered sessions across all gateways', async () => {
  const { watch, gateways, poll } = watched();
  await poll();
  assert.equal(await poll(), undefined);
  gateways[0].connections.set(3);
  gateways[0].heldStatements.inc(2);
  gateways[0].recoveries.inc({ outcome: 'resume' }, 2);
  assert.equal((await poll())?.episode, undefined);
  gateways[1].recoveries.inc({ outcome: 'replay' });
  await poll();
  const { episode = ZERO, gateway } = (await poll()) ?? {};
  assert.deepEqual(gateway?.connections, { 'gateway-0': 3, 'gateway-1': 0 });
  assert.deepEqual(entryOfEpisode(episode, 7), {
    at: 7,
    sign: 'yes',
    text: 'The gateway held 2 statements and recovered 3 sessions',
    more: '2 sessions resumed, 1 transaction replayed.',
  });
  assert.equal(await poll(), undefined);
  assert.deepEqual(watch.factsOf('gateway-1').at(-1), ['recoveries', '1 transaction replayed']);
  assert.deepEqual(watch.factsOf('web-0'), []);
});

test('a statement that waits long for a primary appears in the event log only after the wait has ended', async () => {
  const { gateways, poll } = watched();
  const [{ held, heldStatements, closedConnections }] = gateways;
  await poll();
  held.set(1);
  heldStatements.inc();
  assert.equal((await poll())?.gateway?.waiting, 1);
  for (let second = 0; second < 45; second += 1) assert.equal(await poll(), undefined);
  held.set(0);
  closedConnections.inc({ reason: 'hold_timeout' });
  await poll();
  const { sign, text } = entryOfEpisode((await poll())?.episode ?? ZERO, 0);
  assert.deepEqual([sign, text], ['cut', 'The gateway held 1 statement and closed 1 connection']);
});

test('adds up the throttled sessions of all gateways and shards', async () => {
  const { watch, gateways, poll } = watched();
  gateways[0].throttling.set({ shard: 0 }, 0);
  await poll();
  assert.equal(waitingText(watch.view, null), 'no sessions waiting');
  for (const [shard, { throttling, throttledSessions }] of gateways.entries()) {
    throttling.set({ shard }, 1);
    throttledSessions.set({ shard }, 10);
  }
  await poll();
  const oldOperator = { epoch: 1, primary: 'mysql-0' };
  assert.equal(waitingText(watch.view, oldOperator), '20 sessions throttled');
  assert.equal(
    waitingText(watch.view, { ...oldOperator, expectedFailoverSeconds: 1.3 }),
    '20 throttled; failover 1.3 s',
  );
});

test("a connection closed by KILL is not reported as a failover, or counted in the next failover's summary", async () => {
  const { gateways, poll } = watched();
  await poll();
  gateways[0].heldStatements.inc();
  gateways[0].recoveries.inc({ outcome: 'close' });
  gateways[0].closedConnections.inc({ reason: 'member_closed' });
  for (let second = 0; second < 12; second += 1) assert.equal((await poll())?.episode, undefined);
  gateways[0].recoveries.inc({ outcome: 'resume' });
  await poll();
  assert.deepEqual((await poll())?.episode, { ...ZERO, resume: 1 });
});

test('keeps the cumulative session recovery counts when a gateway stops responding and restarts', async () => {
  const { watch, gateways, starts, poll } = watched();
  gateways[0].recoveries.inc({ outcome: 'abort' }, 2);
  gateways[0].recoveries.inc({ outcome: 'committed' });
  gateways[0].closedConnections.inc({ reason: 'result_lost' });
  await poll();
  starts[0] = null;
  assert.deepEqual((await poll())?.gateway?.connections, { 'gateway-1': 0 });
  starts[0] = 'a';
  await poll();
  assert.deepEqual(watch.view?.counts, { ...ZERO, abort: 2, committed: 1, close: 1 });
  starts[0] = 'restarted';
  await poll();
  assert.deepEqual(watch.view?.counts, { ...ZERO, abort: 4, committed: 2, close: 2 });
});

test('sessions recovered while no dashboard is open count toward the totals, but produce no failover summary', async () => {
  const { watch, gateways, poll } = watched();
  await poll();
  gateways[1].recoveries.inc({ outcome: 'replay' });
  watch.resume();
  assert.deepEqual((await poll())?.gateway?.counts, { ...ZERO, replay: 1 });
  assert.equal(await poll(), undefined);
});
