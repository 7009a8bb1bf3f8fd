import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../../common/terminal/reports.ts';
import type { StoredProperty } from '../api/history/record-requests.ts';
import type { LoadOptions } from '../api/load/load.ts';
import { markedRows } from '../queries.ts';
import { complaintsIn, type Outcome } from '../results.ts';
import { newMarker, removeRowsOf, runOnce } from '../run.ts';
import type { QuietPeriods, DrillContext, Fault } from '../scenario.ts';
import type { History } from '../sql/index.ts';
import { primaryOf, withSql } from '../stack/members.ts';
import { schedule, type FaultGenerator, type ScheduledFault } from './schedule.ts';
import { Totals } from './summary.ts';

export interface ChaosPlan<S extends DrillContext> {
  readonly seed: number;
  readonly minutes: number;
  readonly kinds: readonly FaultGenerator<S>[];
  readonly load: LoadOptions;
  /** How long the load runs around each fault. Default: two seconds before, three after. */
  readonly calm?: QuietPeriods;
  /** The directory in which the request histories of failed rounds are saved. */
  readonly outDir: string;
  /** Timeout for the stack to become healthy after a fault. */
  readonly healMs: number;
  /** Runs only the round with this number. */
  readonly round?: number | undefined;
  /** Runs this many rounds, regardless of `minutes`. */
  readonly rounds?: number | undefined;
  /** Runs one round. By default, its fault is injected under the API load. */
  readonly play?: (round: Round<S>) => Promise<RoundResult>;
}

export interface Round<S extends DrillContext> extends ScheduledFault<S> {
  /** Injects a fault while clients use the API, and checks their requests. */
  readonly underApiLoad: (fault: Fault<S>) => Promise<RoundResult>;
}

export interface RoundResult {
  readonly evidence: readonly string[];
  readonly complaints: readonly string[];
  /** The round could not be completed, so the run ends. */
  readonly isBroken: boolean;
  readonly operations?: History['operations'];
  /** Lines that help to investigate a failure. */
  readonly advice?: readonly string[];
}

const CALM: QuietPeriods = { beforeMs: 2000, afterMs: 3000 };

/** The result of a chaos run. */
export interface ChaosResult {
  readonly totals: Totals;
  /** The faults that this machine cannot inject, each with the reason. */
  readonly skipped?: readonly string[];
  /** The API's results, for the rounds that used it. */
  readonly rounds: readonly Outcome[];
  /** All violations, one sentence each: those found within a round, followed by `changedRows`. */
  readonly complaints: readonly string[];
  /** The violations for rows that changed after their round had ended. */
  readonly changedRows: readonly string[];
}

/** The rows of a finished round. No client writes to them afterward. */
interface FinishedRound {
  readonly name: string;
  readonly marker: string;
  readonly rows: ReadonlySet<string>;
}

/**
 * Injects one fault per round, until the time is up or a fault cannot be injected. Each round is
 * verified when it ends, and the rows of all rounds are verified again after the last round.
 */
export async function runChaos<S extends DrillContext>(
  plan: ChaosPlan<S>,
  stage: S,
): Promise<ChaosResult> {
  const { seed, minutes, kinds, load, calm = CALM, outDir, healMs, round } = plan;
  const { play = ({ underApiLoad, fault }) => underApiLoad(fault) } = plan;
  const untilMs = stage.now() + minutes * 60_000;
  const lastRound = round ?? plan.rounds;
  const totals = new Totals();
  const [rounds, complaints]: [Outcome[], string[]] = [[], []];
  const [markers, finished]: [string[], FinishedRound[]] = [[], []];
  try {
    for (const turn of schedule(seed, kinds).drop((round ?? 1) - 1)) {
      const { number: run, name: says, pauseMs, failures, countsAs = [says] } = turn;
      await sleep(pauseMs, undefined, { signal: stage.signal });
      const name = `round ${run}, ${says}`;
      const marker = newMarker();
      const file = join(outDir, `chaos-seed-${seed}-${marker.split(' ').at(-1)}.jsonl`);
      const underApiLoad = async (fault: Fault<S>): Promise<RoundResult> => {
        markers.push(marker);
        const bounds = { failures, healMs };
        // `play` holds the connections of `--production`, so a round must not open its own.
        const scenario = { name, says, fault, load, calm, bounds, hasFleet: true };
        const { outcome, rows } = await runOnce(scenario, stage, { run, marker, file });
        rounds.push(outcome);
        const isBroken = outcome.kind === 'broken';
        if (!isBroken) finished.push({ name, marker, rows: new Set(rows.map(textOf)) });
        return {
          evidence: isBroken ? [] : outcome.verdict.evidence,
          complaints: complaintsIn(outcome),
          isBroken,
        };
      };
      stage.note(`${name} …`);
      const result = await play({ ...turn, underApiLoad });
      const isPassed = result.complaints.length === 0;
      totals.addRound(isPassed, countsAs, result.operations ?? []);
      complaints.push(...result.complaints.map((text) => `${name}: ${text}`));
      stage.note(isPassed ? `${name}: passed` : failureText(name, result));
      // Delete the history of a passed round to save disk space.
      if (isPassed) rmSync(file, { force: true });
      const isLast = lastRound === undefined ? stage.now() >= untilMs : run >= lastRound;
      if (result.isBroken || isLast) break;
    }
    const changedRows = await changedSince(stage, finished);
    return { totals, rounds, complaints: [...complaints, ...changedRows], changedRows };
  } catch (error) {
    // After any error, including Ctrl-C, still report the rounds that completed.
    if (totals.rounds === 0) throw error;
    complaints.push(reasonOf(stage.signal.aborted ? stage.signal.reason : error));
    return { totals, rounds, complaints, changedRows: [] };
  } finally {
    // Only an existing stack needs cleanup. A temporary stack is deleted with all its rows.
    for (const marker of stage.own === null ? markers : []) await removeRowsOf(stage, marker);
  }
}

const failureText = (name: string, { evidence, complaints, advice = [] }: RoundResult): string =>
  [`${name}: FAILED`, ...evidence, ...complaints.map((text) => `FAIL: ${text}`), ...advice]
    .join('\n')
    .replaceAll('\n', '\n  ');

const textOf = ({ id, address, land_size: value }: StoredProperty): string =>
  `${id} ${address} ${value}`;

async function changedSince(
  { stack, signal }: DrillContext,
  finished: readonly FinishedRound[],
): Promise<readonly string[]> {
  if (finished.length === 0) return [];
  const primary = await primaryOf(stack, signal);
  const changes: string[] = [];
  for (const { name, marker, rows } of finished) {
    const found = await withSql(stack, primary, (sql) => markedRows(sql, marker));
    const now = new Set(found.map(textOf));
    const missing = [...rows].filter((row) => !now.has(row));
    const added = [...now].filter((row) => !rows.has(row));
    if (missing.length + added.length === 0) continue;
    const some = [...missing, ...added].slice(0, 3).join('; ');
    changes.push(
      `After the verification of ${name}, ${missing.length} of its rows were changed or deleted, and ` +
        `${added.length} were added: ${some}.`,
    );
  }
  return changes;
}
