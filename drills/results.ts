import { durationText } from '../common/terminal/reports.ts';
import { median } from '../common/values/median.ts';
import { tableText } from './command.ts';
import type { Verdict } from './verdict.ts';

/** The outcome of one run: a verdict, or the reason why the drill could not be completed. */
export type Outcome = { readonly drill: string; readonly run: number } & (
  | { readonly kind: 'judged'; readonly verdict: Verdict }
  | { readonly kind: 'broken'; readonly reason: string }
);

export const isPassed = (outcome: Outcome): boolean =>
  outcome.kind === 'judged' && outcome.verdict.complaints.length === 0;

export const verdictsOf = (outcomes: readonly Outcome[]): readonly Verdict[] =>
  outcomes.flatMap((outcome) => (outcome.kind === 'judged' ? [outcome.verdict] : []));

/** Returns a run's violations, one sentence each. */
export const complaintsIn = (outcome: Outcome): readonly string[] =>
  outcome.kind === 'broken' ? [outcome.reason] : outcome.verdict.complaints;

/** Formats a run's result, evidence and violations for the terminal. */
export function details(outcome: Outcome): string {
  const head = `${outcome.drill}, run ${outcome.run}: ${isPassed(outcome) ? 'passed' : 'FAILED'}`;
  const evidence = outcome.kind === 'judged' ? outcome.verdict.evidence : [];
  const wrong = complaintsIn(outcome).map((text) => `FAIL: ${text}`);
  return [head, ...[...evidence, ...wrong].map((line) => `  ${line}`)].join('\n');
}

/** The totals of several runs, and the maximum of each duration. */
export function sumsOf(verdicts: readonly Verdict[]) {
  const sum = (of: (verdict: Verdict) => number): number =>
    verdicts.reduce((all, one) => all + of(one), 0);
  const max = (of: (verdict: Verdict) => number): number => Math.max(0, ...verdicts.map(of));
  return {
    requests: sum(({ figures }) => figures.requests),
    failed: sum(({ figures }) => figures.failed),
    failedOnBroken: sum(({ figures }) => figures.failedOnBroken),
    acknowledgedWrites: sum(({ figures }) => figures.acknowledgedWrites),
    lost: sum(({ lost }) => lost),
    duplicated: sum(({ duplicated }) => duplicated),
    wrongReads: sum(({ wrongReads }) => wrongReads),
    comparedReads: sum(({ comparedReads }) => comparedReads),
    longestWriteGapMs: max(({ figures }) => figures.longestWriteGapMs),
    slowestWriteMs: max(({ figures }) => figures.slowestWriteMs),
    slowestReadMs: max(({ figures }) => figures.slowestReadMs),
  };
}

/** The median and the maximum of a duration over several runs, in milliseconds. */
type Time = readonly [median: number, worst: number];

/** The aggregated results of all runs of a drill. */
export interface DrillFigures {
  readonly drill: string;
  readonly runs: number;
  /** The total number of requests over all runs. */
  readonly requests: number;
  readonly failed: number;
  /** Failed requests on connections that the broken nginx held. */
  readonly failedOnVictim: number;
  /** The number of consistency violations: lost or duplicated writes, and wrong reads. */
  readonly wrong: number;
  readonly writeGap: Time;
  readonly slowestWrite: Time;
  readonly slowestRead: Time;
  /** The recovery time, or null if any run timed out before the stack was healthy. */
  readonly heal: Time | null;
  /** The number of runs that stayed within all of the drill's bounds. */
  readonly passed: number;
}

/** Aggregates the outcomes by drill. Drills without a completed run are omitted. */
export const figuresOf = (outcomes: readonly Outcome[]): readonly DrillFigures[] =>
  [...Map.groupBy(outcomes, ({ drill }) => drill)].flatMap(([drill, runs]) => {
    const verdicts = verdictsOf(runs);
    if (verdicts.length === 0) return [];
    const { requests, failed, failedOnBroken, lost, duplicated, wrongReads } = sumsOf(verdicts);
    const time = (of: (verdict: Verdict) => number): Time => [
      median(verdicts.map(of)),
      Math.max(...verdicts.map(of)),
    ];
    const isHealed = verdicts.every(({ healMs }) => healMs !== null);
    return [
      {
        drill,
        runs: runs.length,
        requests,
        failed,
        failedOnVictim: failedOnBroken,
        wrong: lost + duplicated + wrongReads,
        writeGap: time(({ figures }) => figures.longestWriteGapMs),
        slowestWrite: time(({ figures }) => figures.slowestWriteMs),
        slowestRead: time(({ figures }) => figures.slowestReadMs),
        heal: isHealed ? time(({ healMs }) => healMs ?? 0) : null,
        passed: runs.filter(isPassed).length,
      },
    ];
  });

/** The median, and the worst in parentheses. */
export function timeText(value: Time | null, runs: number): string {
  if (value === null) return 'timed out';
  const [middle = '', worst] = value.map(durationText);
  return runs === 1 ? middle : `${middle} (${worst})`;
}

/** The column headings for {@link cellsOf}. */
const HEADS = [
  'drill',
  'requests',
  'failed',
  'failed on faulty nginx',
  'consistency violations',
  'longest write gap',
  'max write latency',
  'max read latency',
  'recovery time',
  'passed',
];

const cellsOf = (one: DrillFigures): readonly string[] => [
  one.drill,
  ...[one.requests, one.failed, one.failedOnVictim, one.wrong].map(String),
  ...[one.writeGap, one.slowestWrite, one.slowestRead, one.heal].map((time) =>
    timeText(time, one.runs),
  ),
  `${one.passed} of ${one.runs}`,
];

/** Formats the results of all drills as a table, or those of a single drill as a list. */
export function table(outcomes: readonly Outcome[]): string {
  const rows = figuresOf(outcomes).map(cellsOf);
  const [only, second] = rows;
  if (only === undefined) return '';
  return tableText(
    second !== undefined ? [HEADS, ...rows] : HEADS.map((head, index) => [head, only[index] ?? '']),
  );
}
