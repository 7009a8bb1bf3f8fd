import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import type { ClientSession } from '../../common/deployment/sessions-api.ts';
import type { Activity } from '../../operator/diagnose/sample.ts';
import { responseIn } from '../kubernetes/status/sessions.ts';
import { gatherSessions, type GatewaySource } from './gather.ts';
import { sessionLines } from './lines.ts';
import type { SessionsView } from './view.ts';

const client = (thread: number, more: Partial<ClientSession> = {}): ClientSession => ({
  shard: 0,
  id: 2 ** 30 + thread,
  port: 'write',
  client: `10.0.0.7:${thread}`,
  user: 'shop',
  database: 'shop',
  member: 'mysql-0',
  thread,
  state: 'idle',
  seconds: 1,
  inTransaction: false,
  statement: null,
  failover: { outcome: 'continue', reason: null, risks: [] },
  ...more,
});

const gateway = (name: string, output: string): GatewaySource => ({
  name,
  request: () => Promise.resolve(output).then(responseIn),
});
const listing = (sessions: readonly ClientSession[]): GatewaySource =>
  gateway('gateway-0', `HTTP/1.1 200 OK\r\n\r\n${JSON.stringify({ sessions })}`);
const locks = (activity: Activity) =>
  Promise.resolve({ text: '', members: [{ member: 'mysql-0', activity }] });

/** The threads 2 to `last` wait for a row lock of thread 1. */
function queue(last: number): Activity {
  const threads = Array.from({ length: last }, (_, index) => index + 1);
  const common = { user: 'shop', host: 'h', command: 'Query', seconds: 1, state: null, sql: null };
  return {
    sessions: threads.map((id) => ({ id, ...common })),
    locks: [],
    transactions: threads.map((id) => ({
      id: `${id}`,
      session: id,
      seconds: 9,
      rowsModified: 0,
      rowsLocked: 1,
    })),
    rowLockWaits: threads.slice(1).map((id) => ({ waiter: `${id}`, holder: '1' })),
  };
}

const linesOf = (view: SessionsView): readonly string[] =>
  sessionLines(view, { all: false, killCommand: ({ thread }) => `kill ${thread}` }).map(
    stripVTControlCharacters,
  );

test('names each gateway and operator that is missing from the list', async () => {
  const view = await gatherSessions({
    gateways: [
      listing([client(1)]),
      gateway('gateway-1', 'HTTP/1.1 404 Not Found\r\n\r\n'),
      gateway('gateway-2', 'HTTP/1.1 200 OK\r\n\r\n{"sessions":[{"statement":"secret'),
      gateway('gateway-3', ''),
    ],
    shards: 2,
    sendToOperator: (shard) =>
      shard === 0
        ? Promise.resolve({ text: '', members: [{ member: 'mysql-2', problem: 'ECONNREFUSED' }] })
        : Promise.reject(new Error('Unknown path. Valid paths: /status.')),
  });
  assert.equal(view.sessions.length, 1);
  assert.deepEqual(linesOf(view).slice(2, 7), [
    'Warning: gateway-1 responded with HTTP 404; see its log. Its sessions are missing.',
    'Warning: gateway-2 sent an incomplete response; retry. Its sessions are missing.',
    'Warning: gateway-3 did not respond: it closed the connection. Its sessions are missing.',
    'Warning: mysql-2 of shard 0 did not respond: ECONNREFUSED. Lock waits may be missing.',
    'Warning: operator of shard 1 did not respond: Unknown path. Lock waits may be missing.',
  ]);
});

test('does not confuse equal connection IDs on different shards', async () => {
  const { sessions } = await gatherSessions({
    gateways: [listing([client(1), client(1, { shard: 1 })])],
    shards: 2,
    sendToOperator: (shard) => locks(queue(shard === 0 ? 1 : 2)),
  });
  assert.deepEqual(
    sessions.map((one) => [one.shard, one.thread, one.gateway, one.blocks]),
    [
      [1, 1, 'gateway-0', 1],
      [1, 2, null, 0],
      [0, 1, 'gateway-0', 0],
    ],
  );
});

test('summarizes 20,000 sessions on one screen, with the blocker first', async () => {
  const sessions = Array.from({ length: 20_000 }, (_, index) =>
    client(index + 1, { user: `tenant\u001B${index % 500}` }),
  );
  const lines = linesOf(
    await gatherSessions({
      gateways: [listing(sessions)],
      shards: 1,
      sendToOperator: () => locks(queue(2000)),
    }),
  );
  assert.equal(lines.length, 25);
  assert.equal(lines[4], 'mysql-0 1 blocks 1,999 sessions with a row lock');
  assert.match(lines[5] ?? '', /^ {2}mysql-0 1 .* tenant\\u001b0 /);
  assert.deepEqual(lines.slice(10, 12), ['  … and 1,995 more', '  To end it: kill 1']);
  assert.equal(lines.at(-1), '  … and 490 more clients');
});
