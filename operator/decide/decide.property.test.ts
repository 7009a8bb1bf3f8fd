import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FENCED_HOST } from '../../common/names.ts';
import { decide } from './decide.ts';
import type { Decision, Failover } from './decision.ts';
import { highestRow } from './epoch.ts';
import { closed, cluster, member, primary, type Sketch } from './fixtures.ts';
import type {
  ReachableMember,
  ClusterObservation,
  Contact,
  MemberObservation,
} from './observation.ts';

/** Builds the member with the given index in each state that its mysqld can be in. */
const ROLES: Readonly<Record<string, (index: number, sketch: Sketch) => ReachableMember>> = {
  open: (index, sketch) => primary(index, { row: [1, 0], ...sketch }),
  stalled: (index, sketch) =>
    primary(index, { row: [1, 0], stalledMs: 5000, waiting: 2, ...sketch }),
  closed,
  replica: member,
  'half promoted': (index, sketch) =>
    member(index, {
      superReadOnly: false,
      source: true,
      receiver: { state: 'off', host: FENCED_HOST },
      ...sketch,
    }),
  fenced: (index, sketch) =>
    member(index, { receiver: { state: 'off', host: FENCED_HOST }, ...sketch }),
  unsafe: (index, sketch) => member(index, { unsafe: ['sync_binlog must be 1'], ...sketch }),
};
const ROWS: readonly Sketch['row'][] = [
  [1, 0],
  [2, 1],
];
/**
 * The values to test for a member's promise: the epoch (failover number) that the member recorded
 * ahead of a promotion. A negative number stands for a promise that CLONE copied from another
 * member. A member with a copied promise does not count toward the quorum.
 */
const PROMISES: readonly Sketch['promise'][] = [1, 2, -2, null];
const CONTACTS: readonly Contact[] = [
  { kind: 'refused' },
  { kind: 'stopping' },
  { kind: 'silent', forMs: 500 },
  { kind: 'silent', forMs: 3000 },
  { kind: 'unusable', problem: 'Access denied' },
];

/** All states of one member that these tests cover. */
function statesOf(index: number): readonly ReachableMember[] {
  const responding = Object.values(ROLES).flatMap((role) =>
    ROWS.flatMap((row = null) => PROMISES.map((promise = null) => role(index, { row, promise }))),
  );
  const away = CONTACTS.flatMap((contact) =>
    ROWS.map((row = null) => member(index, { contact, row, promise: row?.[0] ?? 1 })),
  );
  const empty = [null, 1].map((promise) =>
    closed(index, {
      executed: '',
      row: null,
      promise,
      receiver: { state: 'off', host: '', port: 0 },
    }),
  );
  return [
    ...responding,
    ...away,
    ...empty,
    member(index, { contact: { kind: 'silent', forMs: 3000 }, unknown: true }),
  ];
}

const counting = ({ contact, status }: MemberObservation): boolean =>
  contact.kind === 'answers' && status?.promise?.own === true && status.unsafe.length === 0;
const isOpen = ({ contact, status }: MemberObservation): boolean =>
  contact.kind === 'answers' && status !== undefined && !status.readOnly && !status.offline;
const named = (
  members: readonly MemberObservation[],
  names: readonly string[],
): readonly MemberObservation[] => members.filter(({ name }) => names.includes(name));

/** All combinations of three member states, in an initialized and an uninitialized cluster. */
function* observations(): Generator<ClusterObservation> {
  const first = statesOf(0);
  const second = statesOf(1);
  const third = statesOf(2);
  const pairs = second.flatMap((b) => third.map((c) => [b, c] as const));
  for (const a of first) {
    for (const pair of pairs) {
      yield cluster([a, ...pair], { initialized: true });
      yield cluster([a, ...pair], { initialized: false });
    }
  }
}

/** Checks a failover's invariants by counting members. Returns the violation, if any. */
function checkFailover(observation: ClusterObservation, decision: Failover): string | undefined {
  const { members } = observation;
  const fenced = named(members, decision.fence);
  if (
    fenced.length !== new Set(decision.fence).size ||
    fenced.some(({ contact }) => contact.kind !== 'answers')
  ) {
    return 'fences a member twice, or one that does not respond';
  }
  const drained = decision.drain ? named(members, [decision.from ?? '']) : [];
  if ([...fenced, ...drained].filter(counting).length < 2) {
    return 'fences fewer than two members that count';
  }
  const from = members.find(({ name }) => name === decision.from);
  if (from !== undefined && isOpen(from) && decision.fence.includes(from.name)) {
    return 'fences an open primary that was not drained';
  }
  return undefined;
}

/** Checks any decision's invariants by counting members. Returns the violation, if any. */
function problemOf(observation: ClusterObservation, decision: Decision): string | undefined {
  const { members, initialized } = observation;
  if (decision.reason === '') return 'gives no reason';
  switch (decision.kind) {
    case 'failover':
      return checkFailover(observation, decision);
    case 'first-start': {
      const empty = members.every(
        ({ contact, status }) => contact.kind === 'answers' && status?.executed.size === 0,
      );
      return empty && (!initialized || members.every(counting))
        ? undefined
        : 'starts a new cluster where data may be';
    }
    case 'repair':
      return decision.repairs.every((repair) =>
        members.some(
          ({ name, contact, work }) =>
            name === repair.member && contact.kind === 'answers' && work === undefined,
        ),
      ) && members.some(isOpen)
        ? undefined
        : 'repairs what does not respond, or without a primary';
    case 'refuse':
      return decision.remedy === '' ? 'refuses without a remedy' : undefined;
    case 'standby':
      return 'acts as a standby without another site';
    case 'nothing':
    case 'wait':
      return undefined;
  }
  return decision satisfies never;
}

/** A healthy primary or replica, depending on which member the epoch row names. */
const inPlace = (
  index: number,
  row: readonly [number, number],
  promise = row[0],
): ReachableMember =>
  index === row[1]
    ? primary(index, { row, promise })
    : member(index, { row, promise, receiver: { port: 3000 + row[1] } });

/** The expected observation after the failover has completed. */
function afterFailover(
  { members, ...rest }: ClusterObservation,
  { fence, from, drain, prefer }: Failover,
): ClusterObservation {
  const epoch =
    1 +
    Math.max(
      ...members.map(({ status }) =>
        Math.max(status?.row?.epoch ?? 0, status?.promise?.epoch ?? 0),
      ),
    );
  const part = drain && from !== undefined ? [...fence, from] : fence;
  const winner = members.findIndex(
    ({ name }) => name === (prefer ?? named(members, part).find(counting)?.name),
  );
  return {
    ...rest,
    switchover: undefined,
    members: members.map((old, index) => {
      if (index !== winner && !part.includes(old.name)) return old;
      return inPlace(index, [epoch, winner], index === winner || counting(old) ? epoch : -epoch);
    }),
  };
}

test(
  "the operator decides safely for every combination of the three members' states, and a completed failover never triggers another failover",
  {
    timeout: 120_000,
  },
  () => {
    const kinds = new Map<string, number>();
    for (const observation of observations()) {
      const decision = decide(observation);
      const problem = problemOf(observation, decision);
      if (problem !== undefined) {
        const plain = (_: string, value: unknown): unknown =>
          value instanceof Map ? [...value] : value;
        assert.fail(`${problem}: ${JSON.stringify({ decision, observation }, plain, 1)}`);
      }
      if (decision.kind === 'failover') {
        const next = decide(afterFailover(observation, decision));
        if (next.kind === 'failover' || next.kind === 'first-start') {
          assert.fail(`after ${decision.reason} comes ${next.reason}`);
        }
      }
      kinds.set(decision.kind, (kinds.get(decision.kind) ?? 0) + 1);
    }
    assert.deepEqual([...kinds.keys()].sort(), [
      'failover',
      'first-start',
      'nothing',
      'refuse',
      'repair',
      'wait',
    ]);
  },
);

test(
  'the operator does not replace a working primary, unless another member has a record of a later failover',
  {
    timeout: 60_000,
  },
  () => {
    for (const second of statesOf(1)) {
      for (const third of statesOf(2)) {
        const members = [primary(0), second, third];
        const above = members.some(
          ({ status }) => (status?.promise?.epoch ?? 0) > 1 || (status?.row?.epoch ?? 0) > 1,
        );
        const { kind, reason } = decide(cluster(members));
        assert.ok(
          above || kind === 'nothing' || kind === 'repair' || kind === 'wait',
          `${kind}: ${reason}`,
        );
      }
    }
  },
);

test(
  "once a member has been repaired, the operator's next decision does not repair that member again",
  { timeout: 60_000 },
  () => {
    for (const second of statesOf(1)) {
      for (const third of statesOf(2)) {
        const observation = cluster([primary(0), second, third]);
        const decision = decide(observation);
        if (decision.kind !== 'repair') continue;
        const repaired = decision.repairs.map((repair) => repair.member);
        const top = highestRow(observation.members);
        const row = [top?.epoch ?? 0, Number(top?.member.slice(-1))] as const;
        const next = decide(
          cluster(
            observation.members.map((old, index) =>
              repaired.includes(old.name) ? inPlace(index, row) : old,
            ),
          ),
        );
        assert.ok(
          next.kind !== 'repair' ||
            next.repairs.every((repair) => !repaired.includes(repair.member)),
          `after ${decision.reason} comes ${next.reason}`,
        );
      }
    }
  },
);
