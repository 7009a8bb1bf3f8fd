import { firstUnexplained } from '../../linearizability.ts';
import {
  byStart,
  isOk,
  ofType,
  settledAt,
  type Finding,
  type Operation,
  type RegisterAction,
} from '../history.ts';

type RegisterOperation = Operation<RegisterAction['type']>;
type Value = number | null;

function apply(value: Value, operation: RegisterOperation): Value | undefined {
  if (operation.type === 'read') return operation.value === value ? value : undefined;
  if (operation.type === 'write') return operation.value;
  const isDelete = operation.type === 'delete';
  const matches = value !== null && (isDelete || (operation.expected ?? value) === value);
  if (matches !== (operation.matched ?? matches)) return undefined;
  if (!matches) return value;
  return isDelete ? null : operation.value;
}

/** @param required the operations that must be in the order. An optional read constrains nothing. */
const unexplainedIn = (
  all: readonly RegisterOperation[],
  required: ReadonlySet<RegisterOperation>,
) =>
  firstUnexplained<Value, RegisterOperation>(
    all.filter((one) => one.type !== 'read' || required.has(one)),
    { initial: null, apply, settledAt, isRequired: (one) => required.has(one) },
  );

/** Checks that each register is linearizable. */
export function checkRegisters(operations: readonly Operation[]): Finding[] {
  const possible = ofType(operations, 'read', 'write', 'update', 'delete').filter(
    ({ outcome }) => outcome !== 'failed',
  );
  return [...Map.groupBy(possible, ({ key }) => key)].flatMap(([key, all]): Finding[] => {
    const unexplained = unexplainedIn(all, new Set(all.filter(isOk)));
    if (unexplained === undefined) return [];
    if (unexplained === 'undecided') {
      const text = `Register ${key} has too many concurrent operations to check. Use shorter rounds.`;
      return [{ kind: 'undecided', text, operations: [] }];
    }
    const text = `No serial order of the operations on register ${key} explains these responses.`;
    return [{ kind: 'not linearizable', text, operations: conflictIn(all, unexplained) }];
  });
}

/**
 * Finds a few operations that conflict whether or not the others took effect. The others stay in the
 * search as optional, because without its write, any read would look wrong.
 */
function conflictIn(
  all: readonly RegisterOperation[],
  unexplained: RegisterOperation,
): Operation[] {
  const prefix = all.filter(({ startMs }) => startMs <= unexplained.endMs);
  // Reads come first and so are dropped first: a write explains more than a read of its value.
  let needed = prefix
    .filter((one) => isOk(one) && one.endMs <= unexplained.endMs && one !== unexplained)
    .sort((a, b) => Number(b.type === 'read') - Number(a.type === 'read'));
  for (let size = needed.length; size > 0; size = Math.floor(size / 2)) {
    for (let at = 0; at < needed.length;) {
      const fewer = needed.toSpliced(at, size);
      if (unexplainedIn(prefix, new Set([...fewer, unexplained])) === unexplained) needed = fewer;
      else at += size;
    }
  }
  const source = ofType(prefix, 'write', 'update')
    .filter(({ value }) => unexplained.type === 'read' && value === unexplained.value)
    .slice(0, 1);
  return [...new Set([...source, ...needed, unexplained])].sort(byStart);
}
