import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import type { HistoryEntry } from '../../common/history/entry.ts';
import { countSessions } from './sessions.ts';

const report = (continued: number, pending: number, uptimeMs = 1e9): object => ({
  uptimeMs,
  shards: [[], [{ epoch: 2, continued, aborted: 1, closed: 2, pending }]],
});

test('follows idle sessions, and names the gateways whose counts are missing', async (t) => {
  // Each gateway's successive responses: a report, or 0 to drop the connection.
  const responses = [
    [report(1, 5), report(6, 0)],
    [report(0, 0, 0)],
    [report(10, 1), 0, report(0, 0, 0)],
  ];
  const gateways = await Promise.all(
    responses.map(async (own, index) => {
      const server = createServer((_, response) => {
        const next = own.shift() ?? 0;
        if (next === 0) response.destroy();
        else response.end(JSON.stringify(next));
      });
      await once(server.listen(0, '127.0.0.1'), 'listening');
      t.after(() => server.close());
      const { port } = server.address() as AddressInfo;
      return { name: `gateway-${index}`, host: '127.0.0.1', port };
    }),
  );
  const entry = { at: new Date().toISOString(), code: 'FAILOVER', failover: { epoch: 2 } };
  const list = () => Promise.resolve(gateways);
  const all = await Array.fromAsync(
    countSessions(entry as HistoryEntry, { shard: 1, list }, t.signal),
  );
  const restarted = 'gateway-1 has restarted';
  const same = { aborted: 2, closed: 4 };
  assert.deepEqual(all, [
    { ...same, continued: 11, pending: 6, incomplete: [restarted] },
    { ...same, continued: 16, pending: 1, incomplete: [restarted, 'gateway-2 did not respond'] },
    { ...same, continued: 16, pending: 1, incomplete: [restarted, 'gateway-2 has restarted'] },
  ]);
});
