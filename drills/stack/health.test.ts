import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberView } from '../../operator/view.ts';
import type { ProcessView } from '../../platform/status/process.ts';
import type { StackStatus } from '../../platform/status/view.ts';
import { operatorView } from '../../testing/fixtures/views.ts';
import { problemsOf } from './health.ts';

const process = (
  name: string,
  kind: ProcessView['kind'],
  more: Partial<ProcessView> = {},
): ProcessView => ({
  name,
  kind,
  pid: 1,
  port: 1,
  state: 'running',
  restarts: 0,
  startedAt: null,
  health: 'ok',
  role: null,
  lagSeconds: null,
  ...more,
});
const PROCESSES = [
  process('mysql-0', 'mysql'),
  process('mysql-1', 'mysql'),
  process('web-0', 'web'),
];
const PRIMARY: MemberView = { name: 'mysql-0', role: 'primary' };
const REPLICA: MemberView = { name: 'mysql-1', role: 'replica', errant: '', lagSeconds: 0 };
const OPERATOR = operatorView({ members: [PRIMARY, REPLICA] });
const HEALTHY: StackStatus = {
  url: '',
  dataDir: '',
  basePort: 1,
  pid: 1,
  startedAt: '',
  readySeconds: 9.5,
  stopping: false,
  processes: PROCESSES,
  operator: OPERATOR,
  events: [],
};

test('a healthy stack has no problems', () => {
  assert.deepEqual(problemsOf(HEALTHY), []);
});

test('a stack is unhealthy before its first write, or without an operator or a primary', () => {
  assert.deepEqual(problemsOf({ ...HEALTHY, readySeconds: null }), ['the stack is still starting']);
  assert.deepEqual(problemsOf({ ...HEALTHY, operator: null }), ['the operator is not responding']);
  assert.deepEqual(problemsOf({ ...HEALTHY, operator: { ...OPERATOR, primary: null } }), [
    'there is no primary',
  ]);
});

test("the stack's health check reports processes that are not running or not responding", () => {
  const processes = [
    ...PROCESSES.slice(0, 2),
    process('web-0', 'web', { health: 'silent' }),
    process('web-1', 'web', { state: 'backing-off' }),
  ];
  assert.deepEqual(problemsOf({ ...HEALTHY, processes }), [
    'web-0 is not responding',
    'web-1 is backing-off',
  ]);
});

test("the stack's health check reports members that are missing, are lagging, have errant transactions or have the wrong role", () => {
  const found = (...members: MemberView[]) =>
    problemsOf({ ...HEALTHY, operator: { ...OPERATOR, members } });
  assert.deepEqual(found(PRIMARY), ["the operator's status does not list mysql-1"]);
  assert.deepEqual(found(PRIMARY, { ...REPLICA, role: 'reseeding' }), ['mysql-1 is reseeding']);
  assert.deepEqual(found(PRIMARY, { ...REPLICA, errant: 'u:1-3' }), [
    'mysql-1 has errant transactions: u:1-3',
  ]);
  assert.deepEqual(found(PRIMARY, { ...REPLICA, lagSeconds: 7 }), ['mysql-1 is 7 s behind']);
  assert.deepEqual(found({ ...PRIMARY, role: 'fenced' }, REPLICA), ['mysql-0 is fenced']);
});

test('a standby site needs no primary, and is healthy if its operator says so', () => {
  const site = { role: 'standby', peer: '', lagSeconds: 0, problem: null } as const;
  const problemsIn = (situation: 'healthy' | 'degraded') =>
    problemsOf({ ...HEALTHY, operator: { ...OPERATOR, primary: null, site, situation } });
  assert.deepEqual(problemsIn('healthy'), []);
  assert.deepEqual(problemsIn('degraded'), ['the standby site is degraded']);
});
