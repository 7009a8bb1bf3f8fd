import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FENCED_HOST } from '../../common/names.ts';
import { decide } from './decide.ts';
import type { Decision, Failover } from './decision.ts';
import { closed, cluster, fenced, gone, LOST, member, primary, type Sketch } from './fixtures.ts';
import type { ReachableMember, ClusterObservation, MemberObservation } from './observation.ts';

const NO_SOURCE = { state: 'off', host: '', port: 0 } as const;
const OTHER_UUID = '00000000-0000-0000-0000-00000000000f';

const healthy = [primary(0), member(1), member(2)];
/** A member without data. */
const empty = (index: number, sketch: Sketch = {}): ReachableMember =>
  closed(index, { executed: '', row: null, promise: null, receiver: NO_SOURCE, ...sketch });
/** The only member with data, after it has stopped accepting writes. */
const lastCopy = (sketch: Sketch = {}): ReachableMember =>
  member(0, { purged: '0:1-5', promise: 2, isLastCopy: true, ...sketch });
/** A primary whose oldest binary logs have been purged. */
const purged = primary(0, { purged: '0:1-5' });
const silent = (forMs: number, sketch: Sketch = {}): ReachableMember =>
  primary(0, { contact: { kind: 'silent', forMs }, ...sketch });
const HAS_HUNG_COMMIT = { received: '0:1-11', errantMs: 2900 };
/** A replica that has lost its connection to the primary. */
const lost = (index: number): ReachableMember => member(index, { receiver: LOST });
const refusing = (index: number): ReachableMember =>
  member(index, { contact: { kind: 'refused' } });

/** A decision in one line. `fence 1+2`: mysql-1 and mysql-2 would be fenced. */
function short(decision: Decision): string {
  switch (decision.kind) {
    case 'failover': {
      const fence = decision.fence.map((name) => name.slice(-1)).join('+');
      return `failover ${decision.situation}: fence ${fence}${decision.drain ? '; drain' : ''}`;
    }
    case 'repair':
      return decision.repairs.map((one) => `${one.action} ${one.member}`).join(', ');
    case 'first-start':
      return `first start of ${decision.primary}`;
    case 'nothing':
    case 'wait':
    case 'refuse':
    case 'standby':
      return `${decision.kind} (${decision.situation})`;
  }
  return decision satisfies never;
}

type Members = readonly MemberObservation[];
type Rest = Partial<ClusterObservation>;
type Case = readonly [title: string, members: Members, expected: string, rest?: Rest];

const FAILURES: readonly Case[] = [
  ['all is well', healthy, 'nothing (healthy)'],
  [
    'the primary refuses connections, and its replicas have lost it',
    [gone(0), lost(1), lost(2)],
    'failover crashed: fence 1+2',
  ],
  [
    'the primary was gone before this operator started',
    [gone(0, { unknown: true }), lost(1), lost(2)],
    'failover crashed: fence 1+2',
  ],
  [
    'the primary accepts no connections, though its replicas still hear it',
    [gone(0), member(1), member(2)],
    'failover crashed: fence 1+2',
  ],
  [
    'the primary is shutting down',
    [primary(0, { contact: { kind: 'stopping' } }), member(1), member(2)],
    'failover stopping: fence 1+2',
  ],
  [
    'the primary has disconnected its clients by itself',
    [primary(0, { offline: true }), member(1), member(2)],
    'failover stopping: fence 1+2',
  ],
  ['the primary is silent for a moment', [silent(700), lost(1), lost(2)], 'wait (suspected)'],
  [
    'the primary is silent for a second to both the operator and its replicas',
    [silent(1100), lost(1), lost(2)],
    'failover silent: fence 1+2',
  ],
  [
    'the primary is silent to the operator, but a replica hears it',
    [silent(5000), member(1), lost(2)],
    'nothing (unreachable-from-here)',
  ],
  [
    'the primary runs, but rejects connections from the operator',
    [
      primary(0, { contact: { kind: 'unusable', problem: 'Too many connections' } }),
      member(1),
      member(2),
    ],
    'nothing (unreachable-from-here)',
  ],
  [
    'commits hang, and the replicas have lost the primary',
    [primary(0, { stalledMs: 1600 }), lost(1), lost(2)],
    'failover stalled: fence 1+2',
  ],
  [
    'commits stalled for longer, though the replicas hear the primary: its disk hangs',
    [primary(0, { stalledMs: 3100 }), member(1), member(2)],
    'failover stalled: fence 1+2',
  ],
  [
    'replicas that have the hung commits need no repair first',
    [primary(0, { stalledMs: 3100 }), member(1, HAS_HUNG_COMMIT), member(2, HAS_HUNG_COMMIT)],
    'failover stalled: fence 1+2',
  ],
  [
    'the primary accepts logins and sends heartbeats, but completes no query: its disk hangs',
    [silent(3200, { stalledMs: 3100 }), member(1), member(2)],
    'failover stalled: fence 1+2',
  ],
  [
    'the primary completes no query, but the stall timeout has not expired',
    [silent(3200, { stalledMs: 2900 }), member(1), member(2)],
    'nothing (unreachable-from-here)',
  ],
  [
    'commits stalled for two seconds: it may be one huge transaction',
    [primary(0, { stalledMs: 2000 }), member(1), member(2)],
    'wait (suspected)',
  ],
  [
    'commits hang since both replicas are gone: no failover can help',
    [primary(0, { stalledMs: 9000 }), gone(1), gone(2)],
    'refuse (stalled)',
  ],
  [
    'commits hang, and only one replica responds: too few to take over',
    [primary(0, { stalledMs: 9000 }), lost(1), gone(2, { row: null })],
    'refuse (stalled)',
  ],
  [
    'commits hang since the replicas are back and closed: they rejoin',
    [primary(0, { stalledMs: 9000 }), closed(1), closed(2)],
    'rejoin mysql-1, rejoin mysql-2',
  ],
  [
    'the primary is silent, and only one other member responds: none is fenced',
    [silent(2000), lost(1), refusing(2)],
    'refuse (silent)',
  ],
];

const HALF_DONE: readonly Case[] = [
  [
    'one member is fenced; the old primary works, but alone',
    [primary(0), fenced(1), gone(2, { row: null })],
    'failover half-done: fence 1; drain',
  ],
  [
    'both members are fenced, and none is promoted',
    [gone(0), fenced(1), fenced(2)],
    'failover crashed: fence 1+2',
  ],
  [
    'the epoch row is acknowledged, and clients are not let in yet',
    [
      gone(0),
      primary(1, { row: [2, 1], promise: 2, readOnly: true }),
      member(2, { row: [2, 1], promise: 2 }),
    ],
    'failover half-done: fence 1+2',
  ],
  [
    'an epoch is promised, but no member has its epoch row',
    [primary(0), member(1, { promise: 2 }), member(2, { promise: 2 })],
    'failover half-done: fence 1+2',
  ],
  [
    'an epoch is promised, and the member that may have its row is unreachable',
    [primary(0), member(1, { promise: 2 }), gone(2, { row: null, promise: null })],
    'failover half-done: fence 1; drain',
  ],
];

const REPAIRS: readonly Case[] = [
  ['a replica is back and closed', [primary(0), closed(1), member(2)], 'rejoin mysql-1'],
  [
    'the receiver of a replica has stopped',
    [primary(0), member(1, { receiver: { state: 'off' } }), member(2)],
    'rejoin mysql-1',
  ],
  [
    'the applier of a replica has stopped',
    [primary(0), member(1, { applier: { running: false, error: 'Duplicate entry' } }), member(2)],
    'rejoin mysql-1',
  ],
  [
    'a replica follows another member than the primary',
    [primary(0), member(1, { receiver: { port: 3002 } }), member(2)],
    'rejoin mysql-1',
  ],
  [
    'a replica is still fenced from an earlier epoch',
    [primary(0), member(1, { receiver: { state: 'off', host: FENCED_HOST } }), member(2)],
    'rejoin mysql-1',
  ],
  [
    'a replica has had errant transactions for a moment',
    [primary(0), member(1, { errantMs: 200 }), member(2)],
    'nothing (healthy)',
  ],
  [
    'a replica has transactions that the primary lacks',
    [primary(0), member(1, { errantMs: 1200 }), member(2)],
    'rejoin mysql-1',
  ],
  [
    'two replicas look errant: one is compared while the other acknowledges',
    [primary(0), member(1, { errantMs: 1200 }), member(2, { errantMs: 1200 })],
    'rejoin mysql-1',
  ],
  [
    'a replica cannot connect to the primary',
    [primary(0), member(1, { receiver: { state: 'connecting', error: 'refused' } }), member(2)],
    'nothing (degraded)',
  ],
  [
    'the primary refuses the login of a replica',
    [primary(0), member(1, { receiver: { state: 'connecting', isRefused: true } }), member(2)],
    'rejoin mysql-1',
  ],
  [
    'a commit hangs though a replica has it: its acknowledgment was lost',
    [primary(0, { stalledMs: 400 }), member(1, { received: '0:1-11' }), member(2)],
    'release commits mysql-0',
  ],
  [
    'a second errant replica waits until the first is repaired',
    [primary(0), member(1, { errantMs: 1200, work: 'rejoin' }), member(2, { errantMs: 1200 })],
    'nothing (degraded)',
  ],
  [
    'the only replica that acknowledges looks errant: it keeps replicating',
    [primary(0), member(1, { errantMs: 1200 }), gone(2)],
    'nothing (degraded)',
  ],
  [
    'the only replica that acknowledges has an unsafe setting',
    [primary(0), member(1, { unsafe: ['sync_binlog is 0'] }), gone(2)],
    'fix settings mysql-1',
  ],
  [
    'a new member has caught up, and does not count yet',
    [primary(0), member(1, { promise: null }), member(2)],
    'rejoin mysql-1',
  ],
  [
    'an old primary is back and still open',
    [
      primary(0),
      primary(1, { row: [2, 1], promise: 2, executed: '0:1-10,1:1' }),
      member(2, { row: [2, 1], promise: 2, receiver: { port: 3001 } }),
    ],
    'rejoin mysql-0',
  ],
  [
    'an old primary is read-only, but its commits still wait',
    [
      member(0, { source: true, receiver: { port: 3001 } }),
      primary(1, { row: [2, 1] }),
      member(2, { receiver: { port: 3001 } }),
    ],
    'rejoin mysql-0',
  ],
  [
    'a replica was made writable',
    [primary(0), member(1, { superReadOnly: false }), member(2)],
    'rejoin mysql-1',
  ],
  [
    'a member is under repair already',
    [primary(0), closed(1, { work: 'rejoin' }), member(2)],
    'nothing (degraded)',
  ],
  [
    'semisynchronous replication is disabled on the primary',
    [primary(0, { source: false }), member(1), member(2)],
    'fix settings mysql-0',
  ],
  [
    'a replica has a setting that makes its acknowledgments worthless',
    [primary(0), member(1, { unsafe: ['sync_binlog must be 1'] }), member(2)],
    'fix settings mysql-1',
  ],
  [
    'the primary waits for as few acknowledgments as in a smaller cluster',
    [
      primary(0, { unsafe: ['rpl_semi_sync_source_wait_for_replica_count must be 2'] }),
      member(1),
      member(2),
    ],
    'fix settings mysql-0',
  ],
];

const STARTS: readonly Case[] = [
  [
    'the first start',
    [empty(0), empty(1), empty(2)],
    'first start of mysql-0',
    { initialized: false },
  ],
  [
    'the first start, while one member is still starting',
    [empty(0), empty(1), gone(2, { unknown: true })],
    'wait (first-start)',
    { initialized: false },
  ],
  ['all members are empty, but there was data', [empty(0), empty(1), empty(2)], 'refuse (emptied)'],
  [
    'two members are empty, and the third starts slowly',
    [empty(0), empty(1), gone(2, { unknown: true })],
    'wait (emptied)',
  ],
  [
    'two members are empty, and the third is back with the data',
    [empty(0), empty(1), closed(2, { row: [1, 2] })],
    'refuse (no-primary)',
  ],
  [
    'the first start ended after its promises',
    [
      closed(0, { executed: '', row: null }),
      closed(1, { executed: '', row: null }),
      closed(2, { executed: '', row: null }),
    ],
    'first start of mysql-0',
  ],
  [
    'the first start ended before its epoch row',
    [
      closed(0, { executed: '0:1-2', row: null }),
      closed(1, { executed: '', row: null }),
      closed(2, { executed: '', row: null }),
    ],
    'failover no-primary: fence 0+1+2',
  ],
  [
    'all were down, and the last primary is back',
    [closed(0), closed(1), gone(2)],
    'failover no-primary: fence 0+1',
  ],
  [
    'all were down, and the last primary is not back yet',
    [gone(0), closed(1), closed(2)],
    'failover crashed: fence 1+2',
  ],
  [
    'all were down, and a promise points to a later primary than any row',
    [closed(0, { promise: 2 }), closed(1, { promise: 2 }), gone(2, { unknown: true })],
    'failover no-primary: fence 0+1',
  ],
  [
    'the newest primary and an older one are back, both closed',
    [
      closed(0, { executed: '0:1-11' }),
      closed(1, { row: [2, 1], promise: 2 }),
      member(2, { row: [2, 1], promise: 2 }),
    ],
    'failover no-primary: fence 0+1+2',
  ],
  [
    'the last primary has lost its data',
    [empty(0, { serverUuid: OTHER_UUID }), lost(1), lost(2)],
    'failover no-primary: fence 0+1+2',
  ],
  [
    'all were down, the last primary has lost its data, and one member is away',
    [
      empty(0, { serverUuid: OTHER_UUID }),
      closed(1),
      closed(2),
      closed(3),
      gone(4, { unknown: true }),
    ],
    'failover no-primary: fence 0+1+2+3',
  ],
];

const LAST_COPY: readonly Case[] = [
  [
    'both replicas are empty, and the binlogs reach back to the first transaction',
    [primary(0), empty(1), empty(2)],
    'rejoin mysql-1, rejoin mysql-2',
  ],
  [
    'both replicas are empty, and the first binlogs are gone',
    [purged, empty(1), empty(2)],
    'stop writes mysql-0',
  ],
  [
    'one replica is empty, and an unreachable one may have data',
    [purged, empty(1), gone(2, { row: null })],
    'rejoin mysql-1',
  ],
  [
    'one replica is empty, and one may have been the primary of a later epoch',
    [purged, empty(1), closed(2, { executed: '0:1-2', promise: 2 })],
    'failover half-done: fence 1+2; drain',
  ],
  [
    'the primary has stopped writes: one member is re-seeded',
    [lastCopy(), empty(1), empty(2)],
    'rejoin mysql-1',
  ],
  [
    'no other repair starts while a member is being re-seeded',
    [lastCopy(), empty(1, { work: 'rejoin' }), empty(2)],
    'wait (last-copy)',
  ],
  [
    'no other repair starts while a member restarts with its cloned data',
    [lastCopy(), gone(1, { work: 'rejoin' }), empty(2)],
    'wait (last-copy)',
  ],
  [
    'the re-seeded member rejoins first, since writes wait for it',
    [lastCopy(), empty(1), closed(2, { executed: '0:1-5', promise: null })],
    'rejoin mysql-2',
  ],
  [
    'the primary was killed during the copy, and is back',
    [lastCopy({ offline: true }), empty(1), gone(2, { unknown: true })],
    'stop writes mysql-0',
  ],
  [
    'a re-seeded member has caught up: an ordinary failover follows',
    [lastCopy(), member(1, { promise: 1 }), empty(2)],
    'failover last-copy: fence 0+1+2',
  ],
  [
    'the primary was killed before it could record that it is the last copy',
    [closed(0, { purged: '0:1-5' }), empty(1), empty(2)],
    'refuse (no-primary)',
  ],
  [
    'an old primary is back when all data of the later epoch is lost',
    [primary(0), empty(1), empty(2)],
    'refuse (emptied)',
    { lastEpoch: 2 },
  ],
];

const SWITCHOVERS: readonly Case[] = [
  [
    'a switchover to any member',
    healthy,
    'failover switchover: fence 1+2; drain',
    { switchover: { to: undefined } },
  ],
  [
    'a switchover to a replica that lags: it catches up first',
    [primary(0, { executed: '0:1-2000' }), member(1), member(2, { executed: '0:1-2000' })],
    'wait (switchover)',
    { switchover: { to: 'mysql-1' } },
  ],
  [
    'a switchover to a replica that is gone',
    [primary(0), gone(1, { row: null }), member(2)],
    'wait (switchover)',
    { switchover: { to: 'mysql-1' } },
  ],
  [
    'a switchover to a replica that is cut off from the primary',
    [primary(0), lost(1), member(2)],
    'wait (switchover)',
    { switchover: { to: 'mysql-1' } },
  ],
  [
    'a switchover while the third member is down',
    [primary(0), member(1), gone(2, { row: null })],
    'failover switchover: fence 1; drain',
    { switchover: { to: 'mysql-1' } },
  ],
  [
    'a switchover to a replica that is about to be stopped',
    healthy,
    'wait (switchover)',
    { switchover: { to: 'mysql-1' }, leaving: ['mysql-1'] },
  ],
  [
    'a switchover to the primary itself',
    healthy,
    'nothing (healthy)',
    { switchover: { to: 'mysql-0' } },
  ],
  [
    'the primary is about to be stopped',
    healthy,
    'failover leaving: fence 1+2; drain',
    { leaving: ['mysql-0'] },
  ],
  [
    'the primary and a replica are about to be stopped',
    [primary(0), gone(1), member(2)],
    'failover leaving: fence 2; drain',
    { leaving: ['mysql-0', 'mysql-1'] },
  ],
  [
    'all members are about to be stopped: no other one would be better',
    healthy,
    'wait (leaving)',
    { leaving: ['mysql-0', 'mysql-1', 'mysql-2'] },
  ],
  [
    'the pod of the primary was removed, and it is silent: no need to wait for a second',
    [silent(10), lost(1), lost(2)],
    'failover leaving: fence 1+2',
    { leaving: ['mysql-0'] },
  ],
  [
    'the pod of the primary was removed, and a replica still hears it',
    [silent(10), member(1), lost(2)],
    'wait (suspected)',
    { leaving: ['mysql-0'] },
  ],
  [
    'a replica that is about to be stopped needs no repair',
    [primary(0), closed(1), member(2)],
    'nothing (healthy)',
    { leaving: ['mysql-1'] },
  ],
];

const GROUPS = {
  failures: FAILURES,
  'a failover was not finished': HALF_DONE,
  repairs: REPAIRS,
  starts: STARTS,
  'the last copy': LAST_COPY,
  switchovers: SWITCHOVERS,
};
for (const [group, cases] of Object.entries(GROUPS)) {
  for (const [title, members, expected, rest] of cases) {
    test(`${group}: ${title}`, () => assert.equal(short(decide(cluster(members, rest))), expected));
  }
}

test('when too few members are up for a failover, the operator tells the administrator which members to start', () => {
  const decision = decide(cluster([silent(2000), lost(1), refusing(2)]));
  assert.equal(
    decision.kind === 'refuse' && decision.remedy,
    'Start mysql-0 or mysql-2 with its existing data directory.',
  );
});

/** Asserts that the decision is a failover, and returns it. */
function failoverOf(members: Members, rest: Rest = {}): Failover {
  const decision = decide(cluster(members, rest));
  assert.ok(decision.kind === 'failover');
  return decision;
}

test('a switchover prefers to promote the member that the request names', () => {
  assert.equal(failoverOf(healthy, { switchover: { to: 'mysql-2' } }).prefer, 'mysql-2');
});

test('during a rollout, the primary switches over to a member that is already updated', () => {
  assert.equal(
    failoverOf(healthy, { leaving: ['mysql-0'], outdated: ['mysql-0', 'mysql-1'] }).prefer,
    'mysql-2',
  );
});

test('a failover prefers to promote a member that is not about to be stopped', () => {
  assert.equal(
    failoverOf([gone(0), lost(1), lost(2)], { leaving: ['mysql-0', 'mysql-1'] }).prefer,
    'mysql-2',
  );
});

test('the operator advises the administrator to kill -9 an unresponsive old primary, but not an unresponsive replica', () => {
  const contact = { kind: 'silent', forMs: 20_000 } as const;
  const remedyWith = (source: boolean) =>
    Reflect.get(decide(cluster([primary(0), member(1), member(2, { contact, source })])), 'remedy');
  assert.match(remedyWith(true), /on mysql-2 .* kill -9/);
  assert.equal(remedyWith(false), undefined);
});
