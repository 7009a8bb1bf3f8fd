import { firstUnexplained, type Model } from '../../linearizability.ts';
import { etagOf, type Operations, type Write } from './operations.ts';
import type { Violation } from './violation.ts';

/** The state of a row: not created yet, its current value, or deleted. */
type State = number | 'new' | 'deleted';

/** An operation on a row, with its result. A null `value` means that the row is absent. */
type Input =
  | { readonly action: 'create'; readonly value: number }
  | { readonly action: 'read'; readonly value: number | null }
  | {
      readonly action: 'change';
      readonly value: number | null;
      /** The value that a conditional write expects, or null for an unconditional write. */
      readonly expects: number | null;
      /** The response, or null if the outcome is unknown. */
      readonly result: 'done' | 'not found' | 'precondition failed' | null;
    };

/** One operation on one row. */
interface RowOperation {
  readonly input: Input;
  readonly startMs: number;
  /**
   * When the operation ended. Infinity if its outcome is unknown, since it may then take effect at
   * any later time, or never.
   */
  readonly endMs: number;
}

/**
 * Returns a row's state after an operation, or undefined if the operation's result is impossible in
 * this state. A row can be created only once.
 */
function apply(state: State, input: Input): State | undefined {
  if (input.action === 'create') return state === 'new' ? input.value : undefined;
  const value = typeof state === 'number' ? state : null;
  if (input.action === 'read') return input.value === value ? state : undefined;
  const isExpected = input.expects === null || input.expects === value;
  const right = value === null ? 'not found' : isExpected ? 'done' : 'precondition failed';
  if (input.result !== null && input.result !== right) return undefined;
  return right === 'done' ? (input.value ?? 'deleted') : state;
}

const ROW: Model<State, RowOperation> = {
  initial: 'new',
  apply: (state, { input }) => apply(state, input),
  settledAt: ({ endMs }) => endMs,
  isRequired: ({ endMs }) => endMs < Infinity,
};

/**
 * Checks each row for linearizability, using all writes, the no-cache reads by ID, and the final
 * table.
 * @returns the violations, and the number of rows for which the search reached its limit
 */
export function checkLinearizable(operations: Operations): {
  readonly undecided: number;
  readonly wrong: readonly Violation[];
} {
  const wrong: Violation[] = [];
  let undecided = 0;
  for (const [row, timed] of operationsByRow(operations)) {
    const unexplained = firstUnexplained(timed, ROW);
    if (unexplained === 'undecided') undecided += 1;
    else if (unexplained !== undefined)
      wrong.push({
        kind: 'not linearizable',
        text: `Row ${row} of "${operations.marker}": ${describeConflict(unexplained, timed)}`,
      });
  }
  return { undecided, wrong };
}

function operationsByRow({
  writes,
  reads,
  final,
  finalMs,
  etags,
}: Operations): ReadonlyMap<string, readonly RowOperation[]> {
  const rows = new Map<string, RowOperation[]>();
  for (const write of writes) {
    const input = inputOf(write, etags);
    if (input === null) continue;
    const { row, outcome, startMs } = write;
    const timed = { input, startMs, endMs: outcome === 'unknown' ? Infinity : write.endMs };
    rows.set(row, [...(rows.get(row) ?? []), timed]);
  }
  for (const { row, newest, fresh, shown, startMs, endMs } of reads) {
    if (row === null || !newest || fresh !== null) continue;
    rows.get(row)?.push({
      input: { action: 'read', value: shown[0]?.[2] ?? null },
      startMs,
      endMs,
    });
  }
  const values = new Map(final.map(([, name, value]) => [name, value]));
  for (const [row, timed] of rows) {
    const input = { action: 'read', value: values.get(row) ?? null } as const;
    timed.push({ input, startMs: finalMs, endMs: finalMs + 1 });
  }
  return rows;
}

/**
 * Converts a write into an input for the linearizability search. Returns null if the write reveals
 * nothing about the row's state.
 */
function inputOf(write: Write, etags: Operations['etags']): Input | null {
  const { isCreation, row, value, ifMatch, outcome, status } = write;
  if (isCreation) return outcome === 'fail' || value === null ? null : { action: 'create', value };
  const expects = ifMatch === null ? null : (etags.get(etagOf(row, ifMatch)) ?? null);
  // Skip a rejected conditional write if no recorded response links its If-Match ETag to a row
  // value. Without the value, the checker cannot tell whether the rejection was correct.
  if (ifMatch !== null && expects === null && outcome === 'fail') return null;
  const change = { action: 'change', value, expects } as const;
  if (outcome !== 'fail') return { ...change, result: outcome === 'ok' ? 'done' : null };
  if (status === 404) return { ...change, result: 'not found' };
  return status === 412 ? { ...change, result: 'precondition failed' } : null;
}

const SHOWN_BEFORE = 8;

function describeConflict(unexplained: RowOperation, timed: readonly RowOperation[]): string {
  const { input, endMs } = unexplained;
  const before = timed
    .filter((one) => one.input !== input && one.startMs <= endMs)
    .sort((a, b) => a.startMs - b.startMs)
    .slice(-SHOWN_BEFORE);
  return `no serial order explains ${describe(unexplained)} after ${before.map(describe).join(', ')}.`;
}

function describe({ input, startMs, endMs }: RowOperation): string {
  const when = `(${startMs}–${endMs === Infinity ? '?' : endMs} ms)`;
  if (input.action !== 'change') return `${input.action} ${input.value ?? 'nothing'} ${when}`;
  const verb = input.value === null ? 'delete' : `replace by ${input.value}`;
  const condition = input.expects === null ? '' : ` if ${input.expects}`;
  return `${verb}${condition} → ${input.result ?? 'unknown'} ${when}`;
}
