import { isDeepStrictEqual } from 'node:util';
import { settledAt, type Action, type Operation } from '../history.ts';

/** The registers and lists of a server that runs one operation at a time. */
export interface Database {
  readonly registers: Record<number, number | null>;
  readonly lists: Record<number, readonly number[]>;
}

export const copyOf = (from?: Database): Database => ({
  registers: { ...from?.registers },
  lists: { ...from?.lists },
});

/** Changes the database, and returns the action with its correct results. */
export function execute({ registers, lists }: Database, action: Action): Action {
  if (action.type === 'lists') {
    const steps = action.steps.map((step) => {
      const list = lists[step.key] ?? [];
      if ('read' in step) return { ...step, read: list };
      lists[step.key] = [...list, step.append];
      return step;
    });
    return { ...action, steps };
  }
  if (!('key' in action)) return action;
  const value = registers[action.key] ?? null;
  if (action.type === 'read') return { ...action, value };
  if (action.type === 'write') {
    registers[action.key] = action.value;
    return action;
  }
  const matched = 'expected' in action ? value === action.expected : value !== null;
  if (matched) registers[action.key] = action.type === 'delete' ? null : action.value;
  return { ...action, matched };
}

/** Tries every order of a few operations. */
export function hasSerialOrder(operations: readonly Operation[], database = copyOf()): boolean {
  const left = operations.filter(({ outcome }) => outcome !== 'failed');
  if (left.every(({ outcome }) => outcome === 'unknown')) return true;
  return left.some((first, index) => {
    if (left.some((other) => settledAt(other) < first.startMs)) return false;
    const after = copyOf(database);
    const right = execute(after, first);
    return (
      isDeepStrictEqual({ ...right, ...first }, right) &&
      hasSerialOrder(left.toSpliced(index, 1), after)
    );
  });
}
