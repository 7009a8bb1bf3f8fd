import { median } from '../common/values/median.ts';
import { sizeOf, type HistoryVerdict } from './api/history/check.ts';
import { countsOf, type ViolationCounts } from './api/history/violation.ts';
import {
  figuresOf,
  isOnBroken,
  type Figures,
  type Requests,
  type TimedRequest,
} from './api/load/requests.ts';
import type { Bounds, FaultRecord, Findings } from './scenario.ts';

/** All observations from one run of a drill. */
export interface Observation {
  readonly requests: Requests;
  readonly damage: FaultRecord;
  /** The history checker's verdict on all requests. `file` is the path of the history. */
  readonly history: HistoryVerdict;
  readonly file: string;
  /** The time until the stack was healthy again, or null if the wait timed out. */
  readonly healMs: number | null;
  /** The health problems that remained when the wait for a healthy stack timed out. */
  readonly unhealthy: readonly string[];
  /** How members differ from the primary at the end. */
  readonly differences: readonly string[];
  /** The results of any additional checks that the clients ran. */
  readonly findings?: readonly Findings[];
}

/** The verdict on one run. */
export interface Verdict extends ViolationCounts {
  readonly figures: Figures;
  /** The number of reads that were checked against the preceding writes. */
  readonly comparedReads: number;
  readonly healMs: number | null;
  /** The duration of the outage, as defined by {@link FaultRecord.outageMs}. */
  readonly outageMs?: number;
  /** The actions and observations, one sentence each. */
  readonly evidence: readonly string[];
  /** The violations, one sentence each. Empty if the run passed. */
  readonly complaints: readonly string[];
}

/** Checks the observations of a run against the drill's limits. */
export function checkRun(bounds: Bounds, seen: Observation): Verdict {
  const { requests, damage, history, healMs, findings = [] } = seen;
  const broken = bounds.failures === 'on the broken nginx' ? damage.broken : undefined;
  const { outageMs } = damage;
  const figures = figuresOf(requests, broken);
  const mayFail = (one: TimedRequest): boolean =>
    bounds.failures === 'any' || (broken !== undefined && isOnBroken(one, broken));
  const { longestWriteGapMs: gapMs, longestWriteGapFromMs: gapFromMs } = figures;
  const slowestMs = Math.max(figures.slowestReadMs, figures.slowestWriteMs);
  const gapAfterFaultMs = Math.round(gapFromMs - damage.firstMs);
  return {
    ...countsOf(history.wrong.map(({ kind }) => kind)),
    figures,
    comparedReads: history.reads,
    healMs,
    ...(outageMs !== undefined && { outageMs }),
    evidence: [
      ...damage.evidence,
      ...(outageMs === undefined
        ? []
        : [`New connections got no response for at most ${Math.round(outageMs)} ms.`]),
      `The longest gap between write acknowledgments was ${Math.round(gapMs)} ms. ` +
        `It began ${Math.abs(gapAfterFaultMs)} ms ` +
        `${gapAfterFaultMs < 0 ? 'before' : 'after'} the fault.`,
      `${sizeOf(history)} The history is in ${seen.file}.`,
      ...findings.flatMap(({ evidence }) => evidence),
    ],
    complaints: [
      ...(figures.acknowledgedWrites === 0
        ? ['No write was acknowledged, so this run is invalid.']
        : []),
      ...firstOf(history.wrong.map(({ kind, text }) => `${kind}: ${text}`)),
      ...failuresIn(requests.all.filter((one) => !mayFail(one))),
      ...findings.flatMap(({ complaints }) => complaints),
      ...findings.flatMap(({ aborts = 0 }) =>
        aborts > (bounds.aborts ?? Infinity)
          ? `${aborts} transactions were aborted; the limit is ${bounds.aborts}.`
          : [],
      ),
      ...over('The wait for the locked rows', damage.lockedMs ?? 0, bounds.lockedMs),
      ...over('The longest gap between write acknowledgments', gapMs, bounds.longestWriteGapMs),
      ...over('The maximum request latency', slowestMs, bounds.slowestRequestMs),
      ...(healMs === null
        ? [`The stack did not become healthy: ${seen.unhealthy.join('; ')}.`]
        : []),
      ...over('The recovery time', healMs ?? 0, bounds.healMs),
      ...seen.differences,
    ],
  };
}

const over = (what: string, ms: number, maxMs = Infinity): readonly string[] =>
  ms <= maxMs ? [] : [`${what} was ${Math.round(ms)} ms; the limit is ${maxMs} ms.`];

const failureIn = ({ worker, action, startedMs, endedMs, failure }: TimedRequest): string =>
  `A request failed after ${Math.round(endedMs - startedMs)} ms (${action} by ${worker}): ` +
  `${failure ?? ''}.`;

/** Describes the first failed requests. */
export const failuresIn = (requests: readonly TimedRequest[]): readonly string[] =>
  firstOf(requests.filter(({ failure }) => failure !== null).map(failureIn));

const SHOWN = 5;

const firstOf = (texts: readonly string[]): readonly string[] =>
  texts.length <= SHOWN
    ? texts
    : [...texts.slice(0, SHOWN), `… and ${texts.length - SHOWN} more of the same kind.`];

export const limitsMedian = ({ medianWriteGapMs, medianOutageMs }: Bounds): boolean =>
  medianWriteGapMs !== undefined || medianOutageMs !== undefined;

/** Checks the medians of several runs against the drill's limits. */
export function checkMedians(
  { medianWriteGapMs, medianOutageMs }: Bounds,
  verdicts: readonly Verdict[],
): readonly string[] {
  const gapMs = median(verdicts.map(({ figures }) => figures.longestWriteGapMs));
  const what = `The median of the longest write gaps in ${verdicts.length} runs`;
  const outageMs = median(verdicts.map((verdict) => verdict.outageMs ?? 0));
  return [
    ...over(what, gapMs, medianWriteGapMs),
    ...over(`The median outage in ${verdicts.length} runs`, outageMs, medianOutageMs),
  ];
}
