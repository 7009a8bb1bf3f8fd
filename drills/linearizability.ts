import { settledAt, type Operation, type RegisterAction } from './sql/history.ts';

export type RegisterOperation = Operation<RegisterAction['type']>;
type Value = number | null;

/** The register's value after some serial order, and the bits of the pending operations in that order. */
interface State {
  readonly value: Value;
  readonly applied: bigint;
}

interface Pending {
  readonly operation: RegisterOperation;
  readonly bit: bigint;
  readonly isRequired: boolean;
}

const MAX_STATES = 20_000;

/** Returns the value after an operation, or undefined if its response is impossible for `value`. */
function apply(value: Value, operation: RegisterOperation): Value | undefined {
  if (operation.type === 'read') return operation.value === value ? value : undefined;
  if (operation.type === 'write') return operation.value;
  const isDelete = operation.type === 'delete';
  const matches = value !== null && (isDelete || (operation.expected ?? value) === value);
  if (matches !== (operation.matched ?? matches)) return undefined;
  if (!matches) return value;
  return isDelete ? null : operation.value;
}

/**
 * Sweeps over the operations on one register, and keeps every state that a serial order can reach.
 * The time is linear in the length of the history, and exponential only in its concurrency.
 * @param required the operations that must be in the order. The others may be left out.
 * @returns the first operation that fits no order, or undefined if the history is linearizable
 */
export function firstUnexplained(
  operations: readonly RegisterOperation[],
  required: ReadonlySet<RegisterOperation>,
): RegisterOperation | undefined | 'undecided' {
  const relevant = operations.filter((one) => one.type !== 'read' || required.has(one));
  // The sort is stable, so operations that touch at one instant count as concurrent.
  const events = [
    ...relevant.map((operation) => ({ operation, atMs: operation.startMs })),
    ...relevant.map((operation) => ({ operation, atMs: settledAt(operation) })),
  ]
    .filter(({ atMs }) => atMs < Infinity)
    .sort((a, b) => a.atMs - b.atMs);
  const pending = new Map<RegisterOperation, Pending>();
  let usedBits = 0n;
  let states: readonly State[] = [{ value: null, applied: 0n }];
  for (const { operation } of events) {
    const ending = pending.get(operation);
    if (ending === undefined) {
      const lowestFreeBit = ~usedBits & (usedBits + 1n);
      usedBits |= lowestFreeBit;
      pending.set(operation, {
        operation,
        bit: lowestFreeBit,
        isRequired: required.has(operation),
      });
      continue;
    }
    const reached = reachable(states, [...pending.values()], ending);
    if (reached.length > MAX_STATES) return 'undecided';
    states = reached
      .filter(({ applied }) => !ending.isRequired || (applied & ending.bit) !== 0n)
      .map(({ value, applied }) => ({ value, applied: applied & ~ending.bit }));
    if (states.length === 0) return operation;
    pending.delete(operation);
    usedBits &= ~ending.bit;
  }
  return undefined;
}

/** Applies pending operations in every order, up to `ending`. The rest can still be applied later. */
function reachable(
  from: readonly State[],
  pending: readonly Pending[],
  ending: Pending,
): readonly State[] {
  const requiredBits = pending.reduce((bits, one) => (one.isRequired ? bits | one.bit : bits), 0n);
  const states: State[] = [];
  const seen = new Map<string, bigint[]>();
  function add(state: State): void {
    const key = `${state.value} ${state.applied & (requiredBits | ending.bit)}`;
    const others = seen.get(key) ?? [];
    // A state that has used only a subset of these optional operations can do all that this one can.
    if (others.some((applied) => (applied & ~state.applied) === 0n)) return;
    seen.set(key, [...others, state.applied]);
    states.push(state);
  }
  // In ascending order, subsets come first.
  from.toSorted((a, b) => Number(a.applied - b.applied)).forEach(add);
  for (const { value, applied } of states) {
    if (states.length > MAX_STATES) break;
    if ((applied & ending.bit) !== 0n) continue;
    for (const { operation, bit } of pending) {
      const after = (applied & bit) === 0n ? apply(value, operation) : undefined;
      if (after !== undefined) add({ value: after, applied: applied | bit });
    }
  }
  return states;
}
