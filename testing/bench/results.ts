import { median, medianRatio } from '../../common/values/median.ts';

export type Unit =
  | 'requests/s'
  | 'µs'
  | 'ms'
  | 's'
  | 'transactions/s'
  | 'bytes'
  | 'MB'
  | 'per 1,000'
  | 'count';

/** The target for the ratio of a result to its baseline, such as `['≥', 0.9]`. */
export type RatioGoal = readonly ['≥' | '≤', number];

/** One measured result, with its baseline if it has one. */
export interface Row {
  readonly what: string;
  /** The median of all runs. */
  readonly value: number;
  readonly unit: Unit;
  /** The lowest and the highest of all runs. */
  readonly range: readonly [number, number];
  readonly p99Ms?: number;
  /** CPU time of all server processes per operation. `proxyCpuUs` is the proxy's share. */
  readonly cpuUs?: number;
  readonly proxyCpuUs?: number;
  /** How long the replicas needed after a run to apply its backlog. */
  readonly catchUpMs?: number;
  /** The total number of failed requests over all runs. */
  readonly failed?: number;
  readonly beside?: { readonly what: string; readonly value: number };
  /** The median, over all rounds, of the ratio of the result to the baseline. */
  readonly ratio?: number;
  readonly target?: RatioGoal;
}

/** A baseline, measured in runs that alternate with those of the result. */
interface Baseline {
  readonly what: string;
  readonly values: readonly number[];
  readonly target?: RatioGoal;
}

/** Summarizes the values of several runs as a result row. */
export function rowOf(what: string, unit: Unit, values: readonly number[], limit?: Baseline): Row {
  const row = {
    what,
    unit,
    value: median(values),
    range: [Math.min(...values), Math.max(...values)],
  } as const;
  if (limit === undefined) return row;
  return {
    ...row,
    beside: { what: limit.what, value: median(limit.values) },
    ratio: medianRatio(values, limit.values),
    ...(limit.target && { target: limit.target }),
  };
}

/** The result of one benchmark case. */
export interface CaseResult {
  readonly name: string;
  readonly rows: readonly Row[];
  /** The reason why the case could not be measured. */
  readonly broken?: string;
}

/** Formats a number with two decimals below 10, one below 100, and otherwise none. */
export function figure(value: number): string {
  const digits = Math.abs(value) >= 100 ? 0 : Math.abs(value) >= 10 ? 1 : 2;
  return value.toLocaleString('en', {
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
  });
}

/** The column headings for {@link rowsOf}, except for the first column, which is the case name. */
export const HEADS = [
  'result',
  'baseline',
  'result / baseline',
  'paired ratio',
  'target for the median ratio to the baseline',
];

/** Formats a case as table rows. Only the first row shows the case name. */
export function rowsOf({ name, rows, broken }: CaseResult): readonly (readonly string[])[] {
  if (broken !== undefined) return [[name, `failed: ${broken}`, ...HEADS.slice(1).fill('')]];
  return rows.map((row, index) => [index === 0 ? name : '', ...cellsOf(row)]);
}

const costsOf = ({ cpuUs, proxyCpuUs, catchUpMs }: Row): string =>
  (cpuUs === undefined ? '' : `, CPU ${figure(cpuUs)} µs`) +
  (proxyCpuUs === undefined ? '' : ` (proxy ${figure(proxyCpuUs)})`) +
  (catchUpMs === undefined ? '' : `, catch-up ${figure(catchUpMs)} ms`);

function cellsOf(row: Row): readonly string[] {
  const {
    what,
    value,
    unit,
    range: [lowest, highest],
    p99Ms,
    failed = 0,
    beside,
  } = row;
  const measured =
    `${what}: ${unit === 'count' ? Math.round(value) : `${figure(value)} ${unit}`}` +
    (lowest === highest ? '' : ` (${figure(lowest)} to ${figure(highest)})`) +
    (p99Ms === undefined ? '' : `, p99 ${figure(p99Ms)} ms`) +
    costsOf(row) +
    (failed === 0 ? '' : `, ${failed} failed`);
  if (beside === undefined) return [measured, '', '', '', ''];
  const baseline = `${beside.what}: ${figure(beside.value)}`;
  return [measured, baseline, (value / beside.value).toFixed(2), ...pairedRatioCells(row)];
}

/**
 * Formats a benchmark's ratio to its baseline, and whether the ratio meets the target. Uses enough
 * digits that rounding cannot make a miss look like a pass, or the reverse. For example, 0.8498
 * misses a target of 0.85, so it is not rounded to 0.85.
 */
function pairedRatioCells({ ratio = NaN, target }: Row): readonly [ratio: string, goal: string] {
  if (target === undefined) return [ratio.toFixed(2), ''];
  const [sign, goal] = target;
  const meets = (value: number): boolean => (sign === '≥' ? value >= goal : value <= goal);
  const digits = [2, 3, 4, 5].find((n) => meets(Number(ratio.toFixed(n))) === meets(ratio));
  return [
    digits === undefined ? String(ratio) : ratio.toFixed(digits),
    `${sign} ${goal}: ${meets(ratio) ? 'met' : 'missed'}`,
  ];
}
