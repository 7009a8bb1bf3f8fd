/** The sequential behavior of one register, and how its operations constrain a serial order. */
export interface Model<Value, Operation> {
  readonly initial: Value;
  /** Returns the value after an operation, or undefined if its response is impossible for `value`. */
  readonly apply: (value: Value, operation: Operation) => Value | undefined;
  /** The latest time at which an operation can have taken effect. Infinity if its outcome is unknown. */
  readonly settledAt: (operation: Operation) => number;
  /** Whether an operation must be in the order. The others may be left out. */
  readonly isRequired: (operation: Operation) => boolean;
}

type Primitive = string | number | null;

/** The register's value after some serial order, and the bits of the pending operations in that order. */
interface State<Value> {
  readonly value: Value;
  readonly applied: bigint;
}

interface Pending<Value> {
  readonly apply: (value: Value) => Value | undefined;
  readonly bit: bigint;
  readonly isRequired: boolean;
}

const MAX_STATES = 20_000;

/**
 * Checks linearizability: whether the operations on one register have a serial order that explains
 * every response, with each taking effect between its start and its end.
 *
 * Sweeps over the operations, and keeps every state that a serial order can reach. The time is
 * linear in the length of the history, and exponential only in its concurrency.
 * @returns the first operation that fits no order, undefined if the history is linearizable, or
 * `undecided` if there are too many states
 */
export function firstUnexplained<Value extends Primitive, Operation extends { startMs: number }>(
  operations: readonly Operation[],
  { initial, apply, settledAt, isRequired }: Model<Value, Operation>,
): Operation | undefined | 'undecided' {
  // The sort is stable, so operations that touch at one instant count as concurrent.
  const events = [
    ...operations.map((operation) => ({ operation, atMs: operation.startMs })),
    ...operations.map((operation) => ({ operation, atMs: settledAt(operation) })),
  ]
    .filter(({ atMs }) => atMs < Infinity)
    .sort((a, b) => a.atMs - b.atMs);
  const pending = new Map<Operation, Pending<Value>>();
  let usedBits = 0n;
  let states: readonly State<Value>[] = [{ value: initial, applied: 0n }];
  for (const { operation } of events) {
    const ending = pending.get(operation);
    if (ending === undefined) {
      const lowestFreeBit = ~usedBits & (usedBits + 1n);
      usedBits |= lowestFreeBit;
      pending.set(operation, {
        apply: (value) => apply(value, operation),
        bit: lowestFreeBit,
        isRequired: isRequired(operation),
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
function reachable<Value extends Primitive>(
  from: readonly State<Value>[],
  pending: readonly Pending<Value>[],
  ending: Pending<Value>,
): readonly State<Value>[] {
  const requiredBits = pending.reduce((bits, one) => (one.isRequired ? bits | one.bit : bits), 0n);
  const states: State<Value>[] = [];
  const seen = new Map<string, bigint[]>();
  function add(state: State<Value>): void {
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
    for (const { apply, bit } of pending) {
      const after = (applied & bit) === 0n ? apply(value) : undefined;
      if (after !== undefined) add({ value: after, applied: applied | bit });
    }
  }
  return states;
}
