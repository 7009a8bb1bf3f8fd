import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMetrics, type GatewayMetrics } from '../../gateway/monitoring/metrics.ts';
import { GatewayWatch } from './gateway-watch.ts';

const ZERO = { held: 0, resume: 0, replay: 0, committed: 0, abort: 0, close: 0 };

/** Watches two real metrics registries. Set `starts[i]` to null to make gateway i unresponsive. */
function watched() {
  const watch = new GatewayWatch();
  const gateways: [GatewayMetrics, GatewayMetrics] = [createMetrics(), createMetrics()];
  const starts: (string | null)[] = ['a', 'b'];
  const poll = async () => {
    const processes = await Promise.all(
      gateways.map(async ({ registry }, index) => ({
        name: `gateway-${index}`,
        start: starts[index] ?? '',
        metrics: starts[index] === null ? null : await registry.metrics(),
      })),
    );
    return watch.update({ address: 'db:1', readAddress: 'db:2', processes });
  };
  return { gateways, starts, poll };
}

test('adds up the waiting sessions of all gateways, and does not count a connection that KILL closed', async () => {
  const { gateways, poll } = watched();
  for (const { held, heldStatements } of gateways) {
    held.set(2);
    heldStatements.inc(3);
  }
  gateways[0].closedConnections.inc({ reason: 'member_closed' });
  const { waiting, counts } = (await poll()) ?? {};
  assert.deepEqual([waiting, counts], [4, { ...ZERO, held: 6 }]);
});

test('keeps the cumulative session recovery counts when a gateway stops responding and restarts', async () => {
  const { gateways, starts, poll } = watched();
  gateways[0].recoveries.inc({ outcome: 'abort' }, 2);
  gateways[0].recoveries.inc({ outcome: 'committed' });
  gateways[0].closedConnections.inc({ reason: 'result_lost' });
  await poll();
  starts[0] = null;
  assert.deepEqual((await poll())?.processes, [{ name: 'gateway-1', connections: 0 }]);
  starts[0] = 'a';
  assert.deepEqual((await poll())?.counts, { ...ZERO, abort: 2, committed: 1, close: 1 });
  starts[0] = 'restarted';
  assert.deepEqual((await poll())?.counts, { ...ZERO, abort: 4, committed: 2, close: 2 });
});
