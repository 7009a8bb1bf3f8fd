import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import type { MemberView, OperatorView } from '../../operator/view.ts';
import type { ProcessView } from './process.ts';
import { duration, statusLines, waitsFor, type Shown } from './status-lines.ts';
import { processLines } from './table.ts';
import type { StackStatus } from './view.ts';

const UUID = 'aaaaaaaa-0000-0000-0000-000000000000';
const OTHER = 'bbbbbbbb-0000-0000-0000-000000000000';

const processView = (name: string, special: Partial<ProcessView> = {}): ProcessView => ({
  name,
  kind: 'mysql',
  pid: 100,
  port: 18_000,
  state: 'running',
  restarts: 0,
  startedAt: null,
  health: 'unknown',
  role: null,
  lagSeconds: null,
  ...special,
});

const member = (name: string, special: Partial<MemberView> = {}): MemberView => ({
  name,
  role: 'replica',
  epoch: 3,
  promised: 3,
  counts: true,
  executed: `${UUID}:1-20`,
  missing: '',
  missingCount: 0,
  errant: '',
  evidence: ['reachable', 'receiver on'],
  work: null,
  problem: null,
  ...special,
});

const operatorView = (
  members: readonly MemberView[],
  special: Partial<OperatorView> = {},
): OperatorView => ({
  acting: true,
  paused: false,
  epoch: 3,
  primary: 'mysql-1',
  members,
  events: [],
  ...special,
});

const OPERATOR = operatorView(
  [{ name: 'mysql-1', role: 'primary', epoch: 3, evidence: ['reachable'] }],
  {
    situation: 'healthy',
    decision: {
      kind: 'nothing',
      situation: 'healthy',
      reason: 'mysql-1 is the primary, and all replicas replicate from it',
      at: '2026-01-01T10:00:02.000Z',
    },
  },
);

const STATUS: StackStatus = {
  url: 'http://127.0.0.1:8000',
  dataDir: '/data',
  basePort: 18_000,
  pid: 1,
  startedAt: '2026-01-01T10:00:00.000Z',
  readySeconds: 7,
  stopping: false,
  processes: [processView('mysql-1', { role: 'primary' })],
  operator: OPERATOR,
  events: [
    { at: '2026-01-01T10:00:01.000Z', text: 'mysql-0 ended by SIGKILL' },
    { at: '2026-01-01T10:00:02.000Z', text: 'mysql-1 promoted, epoch 3, 84 ms' },
  ],
};

const NOW = Date.parse('2026-01-01T10:01:05.000Z');
beforeEach((context) => {
  if ('mock' in context) context.mock.timers.enable({ apis: ['Date'], now: NOW });
});

function linesOf(status: StackStatus, special: Partial<Shown> = {}): readonly string[] {
  const lines = statusLines(status, { events: 10, members: 'shown', ...special });
  return lines.map((line) =>
    stripVTControlCharacters(line).replaceAll(/\d\d:\d\d:\d\d/g, 'hh:mm:ss'),
  );
}

/** The facts that the status prints for one member. */
const factsOf = (operator: OperatorView, name: string): readonly string[] | undefined =>
  linesOf({ ...STATUS, operator })
    .find((line) => new RegExp(`^${name}  .*;`).test(line))
    ?.slice(name.length + 2)
    .split('; ');

test("the status shows the API address, the operator's last decision, processes, members and events", () => {
  assert.deepEqual(linesOf(STATUS), [
    'http://127.0.0.1:8000/api/property  up 65 s  epoch 3, primary mysql-1',
    'healthy since hh:mm:ss: mysql-1 is the primary, and all replicas replicate from it',
    '',
    'NAME     ROLE     STATE    PID  PORT   LAG  MISSING  ERRANT  RESTARTS  WARM',
    'mysql-1  primary  running  100  18000  -    -        -       0         -',
    '',
    'mysql-1  primary, epoch 3; reachable',
    '',
    'hh:mm:ss  mysql-0 ended by SIGKILL',
    'hh:mm:ss  mysql-1 promoted, epoch 3, 84 ms',
  ]);
});

test('with backups enabled, the status shows the restorable period and the age of the last verified backup', () => {
  const backup = {
    repository: '/backups',
    copiedAt: null,
    provenAt: '2026-01-01T08:01:05.000Z',
    events: [],
    restorableFrom: '2025-12-25T08:00:00.000Z',
    restorableUntil: '2026-01-01T10:01:01.000Z',
    gaps: [],
    reachesMysql: true,
    work: null,
    problem: null,
  };
  assert.equal(
    linesOf({ ...STATUS, backup })[2],
    'backup: last full backup verified 2 h 0 min ago; ' +
      'point-in-time recovery from 2025-12-25Thh:mm:ssZ to 4 s ago',
  );
  const restorableFrom = '2025-12-25T08:00:00.250Z';
  const gaps = [{ from: '2025-12-25T07:00:00.125Z', to: restorableFrom }];
  const [range, gap] = linesOf({ ...STATUS, backup: { ...backup, restorableFrom, gaps } }).slice(2);
  assert.match(range ?? '', /from 2025-12-25Thh:mm:ss\.250Z to/);
  assert.equal(
    gap,
    'backup: cannot restore between 2025-12-25Thh:mm:ss.125Z and 2025-12-25Thh:mm:ss.250Z',
  );
  const problem = 'The disk is full.';
  assert.equal(linesOf({ ...STATUS, backup: { ...backup, problem } })[3], problem);
  assert.equal(linesOf({ ...STATUS, backup: null })[2], 'backup: not responding');
});

test('the status shows only the first line of a multi-line event message', () => {
  const events = [{ at: '2026-01-01T10:00:01.000Z', text: 'Refused.\nerror: a\nerror: b' }];
  assert.equal(linesOf({ ...STATUS, events }).at(-1), 'hh:mm:ss  Refused. …');
});

test('the status output can omit member details and show only the most recent events', () => {
  assert.deepEqual(linesOf(STATUS, { members: 'hidden', events: 1 }).slice(4), [
    'mysql-1  primary  running  100  18000  -    -        -       0         -',
    '',
    'hh:mm:ss  mysql-1 promoted, epoch 3, 84 ms',
  ]);
});

test('the status shows why the operator refuses to fail over, the suggested fix, and that the operator is paused', () => {
  const decision = {
    kind: 'refuse',
    situation: 'no-primary',
    reason: 'only mysql-2 answers',
    remedy: 'Start mysql-0 or mysql-1',
    at: '2026-01-01T10:00:02.000Z',
  };
  const operator = { ...OPERATOR, paused: true, primary: null, decision };
  assert.deepEqual(linesOf({ ...STATUS, operator }).slice(0, 2), [
    'http://127.0.0.1:8000/api/property  up 65 s  epoch 3, no primary',
    'operator paused, no-primary, refused since hh:mm:ss: only mysql-2 answers. Start mysql-0 or mysql-1',
  ]);
  assert.equal(
    linesOf({ ...STATUS, operator: null, readySeconds: null })[0],
    'http://127.0.0.1:8000/api/property  starting  the operator is not responding',
  );
});

test('formats durations in seconds, minutes or hours', () => {
  const ages = [999, 119_999, 120_000, 7_199_999, 7_260_000].map(duration);
  assert.deepEqual(ages, ['0 s', '119 s', '2 min', '119 min', '2 h 1 min']);
});

test("shows a member's missing and errant transactions, and its repair progress", () => {
  const work = 're-seeded from mysql-2: 45 %, 80 MB/s';
  const operator = operatorView([
    member('mysql-0', {
      role: 'reseeding',
      epoch: 2,
      missing: `${UUID}:18-20`,
      missingCount: 3,
      errant: `${OTHER}:7`,
      work,
    }),
    member('mysql-1', { role: 'primary', evidence: ['reachable'] }),
    member('mysql-2', { role: 'unreachable', evidence: ['refused'] }),
  ]);
  assert.deepEqual(factsOf(operator, 'mysql-0'), [
    'reseeding, epoch 2',
    'reachable',
    'receiver on',
    'fenced for epoch 3',
    `lacks 3 transactions: ${UUID}:18-20`,
    `has 1 transaction that mysql-1 never had: ${OTHER}:7`,
    work,
  ]);
  assert.deepEqual(factsOf(operator, 'mysql-1'), [
    'primary, epoch 3',
    'reachable',
    'has 20 transactions',
  ]);
  assert.deepEqual(factsOf(operator, 'mysql-2'), [
    'unreachable, epoch 3',
    'refused',
    'has every transaction that mysql-1 has, when it last responded',
  ]);
});

test('when there is no primary, the status shows which transactions each member lacks compared with all other members', () => {
  const members = [
    member('mysql-0', { executed: `${UUID}:1-20`, missing: null }),
    member('mysql-2', { executed: `${UUID}:1-18,${OTHER}:1`, missing: null }),
  ];
  const operator = operatorView(members, { primary: null });
  assert.equal(factsOf(operator, 'mysql-0')?.at(-1), `lacks 1 transaction: ${OTHER}:1`);
  assert.equal(factsOf(operator, 'mysql-2')?.at(-1), `lacks 2 transactions: ${UUID}:19-20`);
});

test('shows no transaction counts for a member that has never responded', () => {
  const problem = 'it fails to start (failed 3 times, next attempt in 8 s)';
  const lost = member('mysql-2', {
    role: 'unreachable',
    epoch: 0,
    promised: 0,
    counts: false,
    executed: null,
    missing: null,
    evidence: ['refused'],
    problem,
  });
  assert.deepEqual(factsOf(operatorView([lost]), 'mysql-2'), [
    'unreachable, epoch 0',
    'refused',
    `repair postponed: ${problem}`,
  ]);
});

const TABLE_OPERATOR = operatorView([
  {
    name: 'mysql-0',
    role: 'replica',
    executed: `${UUID}:1-10`,
    missing: `${UUID}:11-163`,
    missingCount: 153,
    warmth: 0.93,
    reloadedPercent: 80,
    errant: `${UUID}:500`,
  },
  {
    name: 'mysql-1',
    role: 'primary',
    executed: `${UUID}:1-163`,
    missing: '',
    missingCount: 0,
    errant: '',
  },
]);
const PROCESSES = [
  processView('mysql-0', { role: 'replica', lagSeconds: 0.25, restarts: 1 }),
  processView('mysql-1', { role: 'primary', pid: 101, port: 18_001 }),
  processView('nginx-0', {
    kind: 'nginx',
    role: 'edge',
    pid: null,
    port: 8000,
    state: 'backing-off',
  }),
];

test('the status table has one line per process, and shows processes that are not running in red', (context) => {
  const { FORCE_COLOR } = process.env;
  context.after(() => {
    if (FORCE_COLOR === undefined) delete process.env['FORCE_COLOR'];
    else process.env['FORCE_COLOR'] = FORCE_COLOR;
  });
  process.env['FORCE_COLOR'] = '1';
  const lines = processLines(PROCESSES, TABLE_OPERATOR);
  assert.deepEqual(lines.map(stripVTControlCharacters), [
    'NAME     ROLE     STATE        PID  PORT   LAG    MISSING  ERRANT  RESTARTS  WARM',
    'nginx-0  edge     backing-off  -    8000   -      -        -       0         -',
    'mysql-0  replica  running      100  18000  0.3 s  153      1       1         93%, reloading',
    'mysql-1  primary  running      101  18001  -      0        0       0         -',
  ]);
  const red = lines.filter((line) => line.startsWith('\u001B[31m'));
  assert.deepEqual(
    red.map((line) => line.slice(5, 12)),
    ['nginx-0'],
  );
});

test('the startup progress message names what is still missing: processes, the operator, a primary or the first write', () => {
  const waiting = (processes: readonly ProcessView[], operator: OperatorView | null): string =>
    waitsFor({ ...STATUS, processes, operator });
  const starting = ['web-1', 'mysql-0'].map((name) => processView(name, { state: 'starting' }));
  assert.equal(waiting([processView('web-0'), ...starting], null), 'web-1, mysql-0');
  assert.equal(waiting([processView('web-0')], null), 'the operator');
  const noPrimary = operatorView([], {
    primary: null,
    decision: { reason: 'mysql-2 is unreachable' },
  });
  assert.equal(waiting([], noPrimary), 'a primary (mysql-2 is unreachable)');
  assert.equal(waiting([], operatorView([])), 'the first write');
  const failing = processView('web-1', { state: 'backing-off', restarts: 2 });
  assert.equal(
    waiting([failing, ...starting], null),
    'web-1 fails to start: see npx holdfast logs web-1',
  );
});

test('the status shows that a member is marked as having errant transactions, and a blocking lock with its suggested fix', () => {
  const blocker = {
    kind: 'table-lock',
    session: 7,
    waiting: 1,
    seconds: 12,
    reason: 'session 7 holds a table lock',
    remedy: 'End it.',
  } as const;
  const operator = operatorView([member('mysql-0', { markedErrant: true, blockers: [blocker] })]);
  const lines = linesOf({ ...STATUS, operator, processes: [processView('mysql-0')] });
  assert.match(lines.find((line) => line.includes('running')) ?? '', / 0 +marked +0 +-$/);
  assert.ok(factsOf(operator, 'mysql-0')?.includes('marked errant'));
  assert.ok(lines.includes('mysql-0  blocked for 12 s: session 7 holds a table lock. End it.'));
});

for (const [fields, expected] of [
  [{ latencyMs: 2.134, groupSize: 7.96 }, 'in use, 2.13 ms and 8.0 transactions per sync'],
  [{}, 'in use, no recent syncs'],
  [{ usesProxy: false }, 'not in use'],
  [{ usesProxy: false, bypassReason: 'is shutting down' }, 'bypassed'],
] as const) {
  test(`shows a replica's sync proxy as "${expected}"`, () => {
    const idle = { latencyMs: null, groupSize: null, samples: 0, syncingMs: null };
    const relayLogSync = { usesProxy: true, bypassReason: null, ...idle, ...fields };
    const operator = operatorView([member('mysql-0', {}), member('mysql-1', { relayLogSync })]);
    const view = { startedAt: '2026-01-01T00:00:00Z', operator, processes: [], events: [] };
    const lines = statusLines(view, { events: 0, members: 'hidden' });
    assert.deepEqual(lines.join('\n').match(/sync proxy[\w :,.-]+/g), [
      `sync proxy of mysql-1: ${expected}`,
    ]);
  });
}
