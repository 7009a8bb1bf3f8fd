import { median, medianRatio } from '../../common/values/median.ts';

export type Unit =
  | 'requests/s'
  | 'µs'
  | 'ms'
  | 's'
  | 'MB/s'
  | 'transactions/s'
  | 'bytes'
  | 'MB'
  | 'per 1,000'
  | 'count';

/** What a ratio must be, such as `['≥', 0.9]`. */
export type RatioGoal = readonly ['≥' | '≤', number];

/** One figure, with its limit beside it if it has one. */
export interface Row {
  readonly what: string;
  /** The median of all runs. */
  readonly value: number;
  readonly unit: Unit;
  /** The lowest and the highest of all runs. */
  readonly range: readonly [number, number];
  readonly p99Ms?: number;
  /** CPU time of all server processes for each operation, and the proxy's part of it. */
  readonly cpuUs?: number;
  readonly proxyCpuUs?: number;
  /** How long the replicas needed after a run to apply its backlog. */
  readonly catchUpMs?: number;
  /** Requests that failed in all runs. */
  readonly failed?: number;
  readonly beside?: { readonly what: string; readonly value: number };
  /** The median of the ratios of the pairs. */
  readonly ratio?: number;
  readonly target?: RatioGoal;
}

/** A limit that was measured alternately with a figure. */
interface Limit {
  readonly what: string;
  readonly values: readonly number[];
  readonly target?: RatioGoal;
}

/** The row of a figure that was measured several times. */
export function rowOf(what: string, unit: Unit, values: readonly number[], limit?: Limit): Row {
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

/** What came of one case. */
export interface CaseResult {
  readonly name: string;
  /** What the case compares. */
  readonly says?: string;
  readonly rows: readonly Row[];
  /** Why it could not be measured. */
  readonly broken?: string;
}

/** A number with three digits that count. */
export function figure(value: number): string {
  const digits = Math.abs(value) >= 100 ? 0 : Math.abs(value) >= 10 ? 1 : 2;
  return value.toLocaleString('en', {
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
  });
}

/** Over the cells of {@link rowsOf}, after that of the case. */
export const HEADS = [
  'result',
  'baseline',
  'result / baseline',
  'paired ratio',
  'target for the median ratio to the baseline',
];

/** The rows of a case in a table. Its name stands at the first. */
export function rowsOf({ name, rows, broken }: CaseResult): readonly (readonly string[])[] {
  if (broken !== undefined) return [[name, `failed: ${broken}`]];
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

/** The ratio gets as many digits as it takes not to contradict the verdict: 0.8498 misses 0.85. */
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
