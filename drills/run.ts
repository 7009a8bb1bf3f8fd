import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../common/terminal/reports.ts';
import { checkHistory } from './api/history/check.ts';
import { formatHistory, type Entry } from './api/history/file-format.ts';
import {
  observedRows,
  recordRequests,
  type StoredProperty,
} from './api/history/record-requests.ts';
import { startLoad, type Load } from './api/load/load.ts';
import { dropFleetDatabase, FLEET_USER } from './fleet/database.ts';
import { startBackground } from './production/background.ts';
import { markedRows, removeRows } from './queries.ts';
import { Recorder } from './recorder.ts';
import type { Outcome } from './results.ts';
import type { QuietPeriods, FaultRecord, DrillContext, Scenario } from './scenario.ts';
import { differences, FLEET_DATABASE, primaryOf, withSql } from './stack/members.ts';
import { Unhealthy } from './stack/under-test.ts';
import { checkRun, type Observation, type Verdict } from './verdict.ts';

/**
 * Timeout for the stack to be healthy before the fault. It may be recovering from another drill.
 */
const HEALTHY_BEFORE_MS = 60_000;
const CALM: QuietPeriods = { beforeMs: 3000, afterMs: 5000 };
/** Extra wait after the recovery limit is exceeded, to report whether the stack recovers at all. */
const GRACE_MS = 30_000;
/** Without a recovery limit, a stack that is still unhealthy after this time counts as stuck. */
const STUCK_MS = 600_000;
/** Timeout for all members to have equal data. Replicas may have a long backlog to apply. */
const EQUAL_MS = 90_000;
const CLEAN_UP_MS = 60_000;

/**
 * Returns a unique marker for a run. The `address` column of all its rows starts with the marker.
 */
export const newMarker = (): string => `holdfast drill ${Date.now().toString(36)}`;

/** Identifies a run, and the file to which its history is written. */
interface RunIdentity {
  readonly run: number;
  readonly marker: string;
  readonly file: string;
}

interface RunResult {
  readonly outcome: Outcome;
  /** The rows of this run that are in the table at the end. */
  readonly rows: readonly StoredProperty[];
}

/** Runs a drill once. An error, other than an interruption, is returned as a `broken` outcome. */
export async function runOnce<S extends DrillContext>(
  scenario: Scenario<S>,
  stage: S,
  { run, marker, file }: RunIdentity,
): Promise<RunResult> {
  const which = { drill: scenario.name, run };
  try {
    const [verdict, rows] = await execute(scenario, stage, marker, file);
    return { outcome: { kind: 'judged', ...which, verdict }, rows };
  } catch (error) {
    stage.signal.throwIfAborted();
    return { outcome: { kind: 'broken', ...which, reason: reasonOf(error) }, rows: [] };
  }
}

/**
 * Starts the load, injects the fault, waits for recovery, and checks the results.
 * @param file the path to which the history of all requests is written
 * @throws Error if the stack is not healthy beforehand, or if the fault had no effect
 */
async function execute<S extends DrillContext>(
  scenario: Scenario<S>,
  stage: S,
  marker: string,
  file: string,
): Promise<readonly [Verdict, readonly StoredProperty[]]> {
  const { stack, signal, now, recording } = stage;
  await stack.waitForHealth(
    scenario.bounds.healMs === undefined ? STUCK_MS : HEALTHY_BEFORE_MS,
    signal,
  );
  await scenario.prepare?.(stage);
  await using background = scenario.hasFleet === true ? undefined : await startBackground(stage);
  const loadOptions = (await scenario.fitLoad?.(stage, scenario.load)) ?? scenario.load;
  const entries: Entry[] = [];
  const write = (entry: Entry): void => void entries.push(entry);
  const notes = recordRequests(marker, now, write);
  const {
    name,
    says,
    load: { writers, contenders },
  } = scenario;
  const recorder = new Recorder(recording, {
    platformFor: (edgeBroken) => stack.platformFor(edgeBroken),
    now,
    title: `${name}: ${says}`,
    writers: writers + contenders,
  });
  try {
    const { onEnd } = recorder;
    const clients = await scenario.clients?.(stage, { write, onEnd });
    const load =
      clients ??
      startLoad(
        { urls: stack.urls, marker, now, notes: recorder.notesFor(notes), onEnd },
        loadOptions,
      );
    const observed = await injectUnderLoad(scenario, stage, load);
    recorder.stop();
    await background?.stop();
    const unequal = await differences(stack, EQUAL_MS, signal);
    const primary = await primaryOf(stack, signal);
    const rows =
      clients === undefined ? await withSql(stack, primary, (sql) => markedRows(sql, marker)) : [];
    const inspected = await clients?.inspect();
    const final = { time: now(), rows: inspected?.rows ?? observedRows(marker, rows) };
    const history = checkHistory(formatHistory(marker, entries, final));
    const beside = await background?.check(scenario.bounds, file.replace(/\.jsonl$/, '-sql$&'));
    const verdict = checkRun(scenario.bounds, {
      ...observed,
      history: { ...history, wrong: [...history.wrong, ...(beside?.wrong ?? [])] },
      file,
      differences: unequal,
      findings: [inspected, beside].filter((one) => one !== undefined),
    });
    recorder.end(verdict, final.rows.length);
    const lines = recording.news.map((news) => ({ type: 'news', news }) as const);
    // The recording has the status's messages, which can name accounts and tables.
    writeFileSync(file, formatHistory(marker, [...entries, ...lines], final), { mode: 0o600 });
    return [verdict, rows];
  } finally {
    recorder.stop();
  }
}

/** Removes the rows of a run, whatever state the stack is in. */
export async function removeRowsOf(
  { stack, own, signal, note }: DrillContext,
  marker: string,
): Promise<void> {
  // Skip the cleanup on a temporary stack that is about to be deleted.
  if (own !== null && signal.aborted) return;
  // Do not use the drill's abort signal: an interrupted drill must also remove its rows.
  const timeout = AbortSignal.timeout(CLEAN_UP_MS);
  try {
    await withSql(stack, await primaryOf(stack, timeout), async (sql) =>
      removeRows(sql, await markedRows(sql, marker)),
    );
  } catch (error) {
    const reason = (error as Error).message;
    note(
      `Cleanup failed (${reason}). Manually delete the rows whose address begins with "${marker}".`,
    );
  }
}

/**
 * Drops the database and account of a drill's SQL clients, unless the stack is temporary and will
 * be deleted anyway.
 */
export async function removeFleetOf({ stack, own, note }: DrillContext): Promise<void> {
  if (own !== null) return;
  await dropFleetDatabase({ stack, signal: AbortSignal.timeout(CLEAN_UP_MS) }).catch(
    (error: unknown) =>
      note(
        `Cleanup failed (${reasonOf(error)}). Manually drop the database ${FLEET_DATABASE} and the user ${FLEET_USER}.`,
      ),
  );
}

type FaultResult = Pick<Observation, 'requests' | 'damage' | 'healMs' | 'unhealthy'>;

/** Injects the fault under load, and waits for recovery. Always stops the load, even on error. */
async function injectUnderLoad<S extends DrillContext>(
  scenario: Scenario<S>,
  stage: S,
  load: Pick<Load, 'stop'>,
): Promise<FaultResult> {
  const { signal, now } = stage;
  const { beforeMs, afterMs } = scenario.calm ?? CALM;
  try {
    await sleep(beforeMs, undefined, { signal });
    const damage = await scenario.fault(stage);
    const { healMs } = scenario.bounds;
    const health = await healed(stage, damage, healMs === undefined ? STUCK_MS : healMs + GRACE_MS);
    await sleep(Math.max(0, damage.lastMs + afterMs - now()), undefined, { signal });
    return { requests: await load.stop(), damage, ...health };
  } finally {
    await load.stop();
  }
}

/**
 * Waits for the stack to recover. On a timeout, returns what is still unhealthy instead of
 * throwing, so that the drill can report it.
 */
async function healed(
  { stack, now, signal }: DrillContext,
  { lastMs }: FaultRecord,
  timeoutMs: number,
): Promise<Pick<FaultResult, 'healMs' | 'unhealthy'>> {
  try {
    await stack.waitForHealth(timeoutMs, signal);
    return { healMs: now() - lastMs, unhealthy: [] };
  } catch (error) {
    if (error instanceof Unhealthy) return { healMs: null, unhealthy: error.missing };
    throw error;
  }
}
