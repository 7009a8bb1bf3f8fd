import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Unavailable, Unconfirmed, connect } from './index.ts';

test('if no member is reachable, write() throws Unconfirmed and read() throws Unavailable, each with the connection error as its cause', async () => {
  const account = { user: 'x', password: 'x', database: 'x' };
  const client = connect({ members: ['127.0.0.1:1'], ...account, deadlineMs: 200 });
  const [written, read] = await Promise.allSettled([client.write('DO 0'), client.read('SELECT 1')]);
  await client.close();
  for (const [call, type] of [
    [written, Unconfirmed],
    [read, Unavailable],
  ] as const) {
    const error: unknown = call.status === 'rejected' ? call.reason : undefined;
    assert.ok(error instanceof type);
    assert.match(String(error.cause), /ECONNREFUSED/);
  }
});

test('the client rejects invalid settings, and rejects any call after close()', async () => {
  const options = { members: ['127.0.0.1:1'], user: 'x', password: 'x', database: 'x' };
  assert.throws(() => connect({ ...options, members: [] }), /members: expected at least one/);
  assert.throws(() => connect({ ...options, poolSize: 0 }), /poolSize: expected a number above 0/);
  assert.throws(() => connect({ ...options, deadlineMs: Infinity }), /deadlineMs: expected/);
  const client = connect(options);
  await client.close();
  await assert.rejects(client.read('SELECT 1'), /The client was closed/);
  await assert.rejects(client.write('DO 0'), { code: 'HOLDFAST_CLIENT_CLOSED' });
});
