import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from 'prom-client';
import { waitFor } from '../drills/harness/wait.ts';
import { collectEventLoopUtilization } from './event-loop-metrics.ts';

test('exports the event loop utilization under the same metric names as holdfast 0.2.0', async () => {
  const registry = new Registry();
  collectEventLoopUtilization(registry);
  await waitFor('a sample', async () =>
    /^nodejs_eventloop_utilization_histogram_count [1-9]/m.test(await registry.metrics()),
  );
  assert.match(
    await registry.metrics(),
    /^nodejs_eventloop_utilization_summary\{quantile="0.99"\} [\d.e-]+$/m,
  );
});
