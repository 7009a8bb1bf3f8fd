import {
  isOk,
  isProgress,
  ofType,
  type Fault,
  type Finding,
  type History,
  type Operation,
  type Period,
  type Status,
} from '../history.ts';

export interface Circumstances {
  readonly faults: readonly Fault[];
  /** The operator's reports, in order. */
  readonly statuses: readonly Status[];
  /** How long a working endpoint may go without a write. Default: 30 seconds. */
  readonly resumeMs?: number;
  /** How long, in total, the status may be `healthy` between two writes. Default: 8 seconds. */
  readonly detectionMs?: number;
}

/** Two reports that are further apart say nothing about the time between them. */
const MAX_POLL_MS = 3000;

const lengthOf = ({ fromMs, toMs }: Period): number => toMs - fromMs;
const intersect = (a: Period, b: Period): boolean => a.fromMs < b.toMs && b.fromMs < a.toMs;
const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** Checks that writes resume when a majority can work, and that `healthy` is not reported while they do not. */
export function checkProgress(
  history: History,
  { faults, statuses, resumeMs = 30_000, detectionMs = 8000 }: Circumstances,
): Finding[] {
  const findings: Finding[] = [];
  for (const endpoint of history.endpoints) {
    const own = history.operations.filter((one) => one.endpoint === endpoint);
    const excuses = faults.filter(({ workingEndpoints }) => !workingEndpoints.includes(endpoint));
    const period = stallsIn(history, own, excuses).find((stall) => lengthOf(stall) > resumeMs);
    if (period === undefined) continue;
    const text = `${endpoint} acknowledged no write for ${seconds(lengthOf(period))}, although a majority could work.`;
    findings.push({ kind: 'no progress', text, period, operations: attemptsIn(period, own) });
  }
  for (const period of stallsIn(history, history.operations, [])) {
    const healthyMs = healthyTimeIn(period, statuses);
    if (healthyMs <= detectionMs) continue;
    const text = `No write was acknowledged for ${seconds(lengthOf(period))}, and the status was healthy for ${seconds(healthyMs)} of that time.`;
    findings.push({
      kind: 'falsely healthy',
      text,
      period,
      operations: attemptsIn(period, history.operations),
    });
  }
  return findings;
}

/** Returns the periods between acknowledged writes, without the excused parts. */
function stallsIn(
  round: Period,
  operations: readonly Operation[],
  excuses: readonly Period[],
): Period[] {
  const cuts = [
    ...operations.filter(isProgress).map(({ endMs }) => endMs),
    ...excuses.flatMap(({ fromMs, toMs }) => [fromMs, toMs]),
  ]
    .filter((atMs) => atMs > round.fromMs && atMs < round.toMs)
    .sort((a, b) => a - b);
  return [round.fromMs, ...cuts]
    .map((fromMs, index) => ({ fromMs, toMs: cuts[index] ?? round.toMs }))
    .filter((stall) => !excuses.some((excuse) => intersect(stall, excuse)));
}

function healthyTimeIn({ fromMs, toMs }: Period, statuses: readonly Status[]): number {
  const inside = statuses.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);
  return inside
    .map(({ atMs, situation }, index) => {
      const next = inside[index + 1];
      return situation === 'healthy' && next?.situation === 'healthy' ? next.atMs - atMs : 0;
    })
    .reduce((sum, ms) => (ms <= MAX_POLL_MS ? sum + ms : sum), 0);
}

/** Returns the first attempts to write that hung or failed during a stall. */
const attemptsIn = (stall: Period, operations: readonly Operation[]): Operation[] =>
  ofType(operations, 'insert', 'truncate', 'connect')
    .filter((one) => one.type !== 'connect' || !isOk(one))
    .filter(({ startMs, endMs }) => intersect(stall, { fromMs: startMs, toMs: endMs }))
    .slice(0, 3);
