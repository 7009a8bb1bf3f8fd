import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { SelfTestRoutes, WITHDRAWAL_MS } from './self-test-routes.ts';
import { requestSelfTest, signedVerdict } from './self-test.ts';

test('obeys only signed verdicts, and returns to service when they stop', async (t) => {
  const routes = new SelfTestRoutes({
    report: () => ({ canServe: false, problem: 'is cut off' }),
    read: () => Promise.resolve(),
    password: () => 'secret',
  });
  const server = createServer((request, response) => void routes.handle(request, response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const endpoint = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const isWithdrawnAfter = async (header: string) => {
    assert.equal((await requestSelfTest(endpoint, header)).problem, 'is cut off');
    return routes.isWithdrawn;
  };
  t.mock.timers.enable({ apis: ['setTimeout'] });
  assert.equal(await isWithdrawnAfter('withdraw'), false);
  assert.equal(await isWithdrawnAfter(signedVerdict('withdraw', 'guess')), false);
  assert.equal(await isWithdrawnAfter(signedVerdict('withdraw', 'secret')), true);
  assert.equal(await isWithdrawnAfter(signedVerdict('return', 'secret')), false);
  assert.equal(await isWithdrawnAfter(signedVerdict('withdraw', 'secret')), true);
  t.mock.timers.tick(WITHDRAWAL_MS);
  assert.equal(routes.isWithdrawn, false);
});
