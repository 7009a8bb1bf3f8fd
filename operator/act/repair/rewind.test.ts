import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { gone, member, primary, uuidOf, type Sketch } from '../../decide/fixtures.ts';
import type { MemberStatus } from '../../decide/observation.ts';
import { REQUESTS_STATEMENT } from '../../mysql/rewind-messages.ts';
import type { Context } from '../context.ts';
import { Rewinds } from './rewind.ts';

const LATER: Sketch = { row: [2, 1], promise: 2, executed: '0:1-10,1:1' };
const SILENT: Sketch = { ...LATER, contact: { kind: 'silent', forMs: 0, code: '' } };
/** The request of mysql-0, whose last binary log has no transactions. */
const REQUEST = `id mysql-0 ${uuidOf(0)} 200 8 `;

/** Returns the responses to REQUEST if the replica mysql-2 has missed its last regular poll. */
async function responses(pollReplica: () => Promise<MemberStatus>): Promise<unknown[]> {
  const successor = primary(1, LATER);
  const members = [gone(0), successor, member(2, SILENT)];
  const sent: unknown[] = [];
  const run = (sql: string, _timeoutMs?: number, values: readonly unknown[] = []) => {
    sent.push(...values);
    return Promise.resolve(sql === REQUESTS_STATEMENT ? [{ request: REQUEST }] : []);
  };
  const context = {
    watch: { known: () => members },
    journal: { note: () => undefined },
    controls: new Map<string, unknown>([
      ['mysql-1', { run, status: () => Promise.resolve(successor.status) }],
      ['mysql-2', { status: pollReplica }],
    ]),
  };
  new Rewinds(context as unknown as Context).poll(members);
  await setImmediate();
  return sent;
}

test('a replica that missed a poll counts toward the quorum for a rewind once it responds', async () => {
  assert.deepEqual(await responses(() => Promise.resolve(member(2, LATER).status)), ['id keep']);
});

test('refuses a rewind if a replica that missed a poll then reports a later epoch', async () => {
  const { status } = member(2, { ...LATER, promise: 3 });
  assert.deepEqual(await responses(() => Promise.resolve(status)), ['id refuse']);
});

test('does not respond to a rewind request while a replica does not respond', async () => {
  assert.deepEqual(await responses(() => Promise.reject(new Error('timed out'))), []);
});

test('does not plan a rewind from a GTID set that was reset since the last poll', async () => {
  const { status } = member(2, { ...LATER, executed: '1:1' });
  assert.deepEqual(
    await responses(() => Promise.resolve({ ...status, wroteSinceStart: true })),
    [],
  );
});
