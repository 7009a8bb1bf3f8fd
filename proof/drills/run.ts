import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../../common/terminal/reports.ts';
import { checkHistory } from '../history/check.ts';
import { textOf, type Entry } from '../history/entry.ts';
import { shownIn, takeNotes, type StoredProperty } from '../history/notes.ts';
import { startLoad, type Load } from '../load/load.ts';
import { markedRows, removeRows } from '../sql.ts';
import { dropFleetDatabase, FLEET_USER } from './fleet/database.ts';
import { judge, type Observation, type Verdict } from './judge.ts';
import { startBackground } from './production/background.ts';
import { Recorder } from './recorder.ts';
import type { Outcome } from './results.ts';
import type { Calm, Damage, Ground, Scenario } from './scenario.ts';
import { differences, FLEET_DATABASE, primaryOf, withSql } from './stack/table.ts';
import { Unhealthy } from './stack/under-test.ts';

/** The stack must be healthy before the fault; it may just have come out of another drill. */
const HEALTHY_BEFORE_MS = 60_000;
const CALM: Calm = { beforeMs: 3000, afterMs: 5000 };
/** After its limit the drill has failed. Does the stack heal at all? */
const PATIENCE_MS = 30_000;
/** Without a recovery limit, a stack that is still unhealthy after this time counts as stuck. */
const STUCK_MS = 600_000;
/** Replicas may first have to apply a long backlog. */
const EQUAL_MS = 90_000;
const CLEAN_UP_MS = 60_000;

/** A marker for the rows of a new run. Every address begins with it. */
export const newMarker = (): string => `holdfast drill ${Date.now().toString(36)}`;

/** Which run this is, and the file that gets its history. */
interface Which {
  readonly run: number;
  readonly marker: string;
  readonly file: string;
}

interface Done {
  readonly outcome: Outcome;
  /** What the load has left in the table. */
  readonly rows: readonly StoredProperty[];
}

/** Runs a drill once, and writes down what came of it. */
export async function runOnce<S extends Ground>(
  scenario: Scenario<S>,
  stage: S,
  { run, marker, file }: Which,
): Promise<Done> {
  const which = { drill: scenario.name, run };
  try {
    const [verdict, rows] = await carriedOut(scenario, stage, marker, file);
    return { outcome: { kind: 'judged', ...which, verdict }, rows };
  } catch (error) {
    stage.signal.throwIfAborted();
    return { outcome: { kind: 'broken', ...which, reason: reasonOf(error) }, rows: [] };
  }
}

/**
 * Load, fault, healing, checks.
 * @param file gets the history of all requests
 * @throws Error when the stack is not healthy beforehand, or when the fault did not happen
 */
async function carriedOut<S extends Ground>(
  scenario: Scenario<S>,
  stage: S,
  marker: string,
  file: string,
): Promise<readonly [Verdict, readonly StoredProperty[]]> {
  const { stack, signal, now, recording } = stage;
  await stack.waitForHealth(HEALTHY_BEFORE_MS, signal);
  await scenario.prepare?.(stage);
  await using background = scenario.hasFleet === true ? undefined : await startBackground(stage);
  const loadOptions = (await scenario.fitLoad?.(stage, scenario.load)) ?? scenario.load;
  const entries: Entry[] = [];
  const write = (entry: Entry): void => void entries.push(entry);
  const notes = takeNotes(marker, now, write);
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
    const struck = await strike(scenario, stage, load);
    recorder.stop();
    await background?.stop();
    const unequal = await differences(stack, EQUAL_MS, signal);
    const primary = await primaryOf(stack, signal);
    const rows = await withSql(stack, primary, (sql) => markedRows(sql, marker));
    const inspected = await clients?.inspect();
    const final = { time: now(), rows: inspected?.rows ?? shownIn(marker, rows) };
    const history = checkHistory(textOf(marker, entries, final));
    const beside = await background?.check(scenario.bounds, file.replace(/\.jsonl$/, '-sql$&'));
    const verdict = judge(scenario.bounds, {
      ...struck,
      history: { ...history, wrong: [...history.wrong, ...(beside?.wrong ?? [])] },
      file,
      differences: unequal,
      findings: [inspected, beside].filter((one) => one !== undefined),
    });
    recorder.end(verdict, final.rows.length);
    const lines = recording.news.map((news) => ({ type: 'news', news }) as const);
    writeFileSync(file, textOf(marker, [...entries, ...lines], final));
    return [verdict, rows];
  } finally {
    recorder.stop();
  }
}

/** Removes the rows of a run, whatever state the stack is in. */
export async function removeRowsOf(
  { stack, own, signal, note }: Ground,
  marker: string,
): Promise<void> {
  // A stack that is about to be deleted may keep them.
  if (own !== null && signal.aborted) return;
  // An interrupted drill removes its rows, too: its own signal would end this.
  const limit = AbortSignal.timeout(CLEAN_UP_MS);
  try {
    await withSql(stack, await primaryOf(stack, limit), async (sql) =>
      removeRows(sql, await markedRows(sql, marker)),
    );
  } catch (error) {
    const reason = (error as Error).message;
    note(
      `Cleanup failed (${reason}). Manually delete the rows whose address begins with "${marker}".`,
    );
  }
}

/** Removes the database and the account of a drill's fleet from a stack that outlives the drill. */
export async function removeFleetOf({ stack, own, note }: Ground): Promise<void> {
  if (own !== null) return;
  await dropFleetDatabase({ stack, signal: AbortSignal.timeout(CLEAN_UP_MS) }).catch(
    (error: unknown) =>
      note(
        `Cleanup failed (${reasonOf(error)}). Manually drop the database ${FLEET_DATABASE} and the user ${FLEET_USER}.`,
      ),
  );
}

type Struck = Pick<Observation, 'requests' | 'damage' | 'healMs' | 'unhealthy'>;

/** Everything that happens under load. The load always ends here. */
async function strike<S extends Ground>(
  scenario: Scenario<S>,
  stage: S,
  load: Pick<Load, 'stop'>,
): Promise<Struck> {
  const { signal, now } = stage;
  const { beforeMs, afterMs } = scenario.calm ?? CALM;
  try {
    await sleep(beforeMs, undefined, { signal });
    const damage = await scenario.fault(stage);
    const { healMs } = scenario.bounds;
    const health = await healed(stage, damage, healMs === null ? STUCK_MS : healMs + PATIENCE_MS);
    await sleep(Math.max(0, damage.lastMs + afterMs - now()), undefined, { signal });
    return { requests: await load.stop(), damage, ...health };
  } finally {
    await load.stop();
  }
}

/** A stack that does not become healthy is a verdict, not an error. */
async function healed(
  { stack, now, signal }: Ground,
  { lastMs }: Damage,
  timeoutMs: number,
): Promise<Pick<Struck, 'healMs' | 'unhealthy'>> {
  try {
    await stack.waitForHealth(timeoutMs, signal);
    return { healMs: now() - lastMs, unhealthy: [] };
  } catch (error) {
    if (error instanceof Unhealthy) return { healMs: null, unhealthy: error.missing };
    throw error;
  }
}
