import type { Random } from '../../random.ts';
import {
  byStart,
  isOk,
  ofType,
  type Action,
  type History,
  type Operation,
  type Outcome,
} from '../history.ts';
import { copyOf, execute, type Database } from './model.ts';

/** The workloads whose check is a search for a serial order, and their types of operations. */
const TYPES = {
  registers: ['read', 'write', 'update', 'delete'],
  lists: ['lists'],
  locks: ['row lock', 'named lock'],
} as const;
export type Workload = keyof typeof TYPES;
export const WORKLOADS = Object.keys(TYPES) as readonly Workload[];

export const partOf = (operations: readonly Operation[], workload: Workload): Operation[] =>
  ofType(operations, ...TYPES[workload]);

export function operation(
  startMs: number,
  endMs: number,
  action: Action,
  outcome: Outcome = 'ok',
): Operation {
  return { ...action, endpoint: 'a', client: 'client', isPrepared: false, startMs, endMs, outcome };
}

export function historyOf(operations: readonly Operation[], endpoints = ['a']): History {
  return {
    round: 1,
    profile: 'steady',
    endpoints,
    fromMs: 0,
    toMs: 60_000,
    hasFinalReads: true,
    operations,
  };
}

/** The time between two operations taking effect. It is small, so that equal times are common. */
const STEP_MS = 4;

function randomAction(
  random: Random,
  workload: Workload,
  atMs: number,
  { registers }: Database,
): Action {
  if (workload === 'locks')
    return {
      type: 'row lock',
      hold: { fromMs: atMs + random.whole(0, 6), untilMs: atMs + random.whole(0, STEP_MS) },
    };
  if (workload === 'lists') {
    const steps = Array.from({ length: random.whole(1, STEP_MS) }, (_, index) => ({
      key: random.whole(1, 3),
      ...(random.chance(0.5) ? { read: [] } : { append: atMs + index }),
    }));
    return { type: 'lists', steps };
  }
  const current = registers[1] ?? atMs;
  return random.pick<Action>([
    { type: 'read', key: 1, forUpdate: false },
    { type: 'read', key: 1, forUpdate: true },
    { type: 'write', key: 1, value: atMs },
    { type: 'update', key: 1, value: current },
    { type: 'update', key: 1, value: atMs, expected: random.pick([current, 1]) },
    { type: 'delete', key: 1 },
  ]);
}

/** Generates a correct history of overlapping operations, of which a few have an unknown outcome. */
export function correctHistory(random: Random, workload: Workload, length: number): Operation[] {
  const database = copyOf();
  return Array.from({ length }, (_, index) => {
    const atMs = 100 + index * STEP_MS;
    const action = randomAction(random, workload, atMs, database);
    const startMs = atMs - random.whole(0, 8);
    if (random.chance(Math.min(0.2, 2 / length))) {
      const result = execute(random.chance(0.5) ? database : copyOf(database), action);
      // The client can give up before the operation takes effect. A transaction's reads are known.
      return operation(startMs, startMs, workload === 'lists' ? result : action, 'unknown');
    }
    const endMs = atMs + random.whole(0, 8);
    if (random.chance(0.1)) return operation(startMs, endMs, action, 'failed');
    return operation(startMs, endMs, execute(database, action));
  }).sort(byStart);
}

function withWrongResult(random: Random, one: Operation, neighbor: Operation): Operation {
  if (one.type === 'read')
    return { ...one, value: 'value' in neighbor ? (neighbor.value ?? null) : null };
  if (one.type === 'update' || one.type === 'delete')
    return { ...one, matched: one.matched !== true };
  if (one.type !== 'lists') return one;
  const steps = one.steps.map((step) => {
    if (!('read' in step)) return step;
    const { read } = step;
    return {
      ...step,
      read: random.pick([
        read,
        read.slice(0, -1),
        read.slice(0, -1),
        read.toReversed(),
        [...read, ...read.slice(-1)],
      ]),
    };
  });
  return { ...one, steps };
}

function moved(one: Operation, byMs: number): Operation {
  const times = { startMs: one.startMs + byMs, endMs: one.endMs + byMs };
  if (!('hold' in one) || one.hold === undefined) return { ...one, ...times };
  return {
    ...one,
    ...times,
    hold: { fromMs: one.hold.fromMs + byMs, untilMs: one.hold.untilMs + byMs },
  };
}

/** Changes the result, the time or the outcome of one operation. The history may remain correct. */
export function corrupted(random: Random, operations: readonly Operation[]): readonly Operation[] {
  if (!operations.some(isOk)) return operations;
  const one = random.pick(operations.filter(isOk));
  const index = operations.indexOf(one);
  const neighbor = random.pick(operations.slice(Math.max(0, index - 8), index + 8));
  const changed = random.pick<Operation>([
    withWrongResult(random, one, neighbor),
    moved(one, neighbor.startMs - one.startMs + 1),
    { ...one, outcome: 'failed' },
  ]);
  return operations.with(index, changed).sort(byStart);
}
