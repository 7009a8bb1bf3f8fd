import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StoredProperty } from '../../history/notes.ts';
import type { LoadOptions } from '../../load/load.ts';
import { markedRows } from '../../sql.ts';
import { complaintsIn, details, isPassed, type Outcome } from '../results.ts';
import { newMarker, removeRowsOf, runOnce } from '../run.ts';
import { NOTHING_FAILS, type Calm, type DrillContext } from '../scenario.ts';
import { primaryOf, withSql } from '../stack/table.ts';
import { schedule, type Kind } from './faults.ts';

export interface ChaosPlan<S extends DrillContext> {
  readonly seed: number;
  readonly minutes: number;
  readonly kinds: readonly Kind<S>[];
  readonly load: LoadOptions;
  /** How long the load runs around each fault. Default: two seconds before, three after. */
  readonly calm?: Calm;
  /** The directory in which the request histories of failed rounds are saved. */
  readonly outDir: string;
  /** Timeout for the stack to become healthy after a fault. */
  readonly healMs: number;
}

const CALM: Calm = { beforeMs: 2000, afterMs: 3000 };

/** The result of a chaos run. */
interface Chaos {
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
  { seed, minutes, kinds, load, calm = CALM, outDir, healMs }: ChaosPlan<S>,
  stage: S,
): Promise<Chaos> {
  const untilMs = stage.now() + minutes * 60_000;
  const rounds: Outcome[] = [];
  const [markers, finished]: [string[], FinishedRound[]] = [[], []];
  try {
    for (const { number: run, name: says, pauseMs, failures, fault } of schedule(seed, kinds)) {
      await sleep(pauseMs, undefined, { signal: stage.signal });
      const name = `round ${run}, ${says}`;
      const marker = newMarker();
      markers.push(marker);
      const bounds = { ...NOTHING_FAILS, failures, healMs };
      const file = join(outDir, `chaos-seed-${seed}-${marker.split(' ').at(-1)}.jsonl`);
      const { outcome, rows } = await runOnce(
        { name, says, fault, needs: 'any stack', load, calm, bounds },
        stage,
        { run, marker, file },
      );
      rounds.push(outcome);
      stage.note(isPassed(outcome) ? `${name}: passed` : details(outcome));
      if (outcome.kind === 'broken') break;
      finished.push({ name, marker, rows: new Set(rows.map(textOf)) });
      // Delete the history of a passed round to save disk space.
      if (isPassed(outcome)) rmSync(file);
      if (stage.now() >= untilMs) break;
    }
    const complaints = rounds.flatMap((round) =>
      complaintsIn(round).map((text) => `${round.drill}: ${text}`),
    );
    const changedRows = await changedSince(stage, finished);
    return { rounds, complaints: [...complaints, ...changedRows], changedRows };
  } finally {
    // Only an existing stack needs cleanup. A temporary stack is deleted with all its rows.
    for (const marker of stage.own === null ? markers : []) await removeRowsOf(stage, marker);
  }
}

const textOf = ({ id, address, land_size: value }: StoredProperty): string =>
  `${id} ${address} ${value}`;

async function changedSince(
  { stack, signal }: DrillContext,
  finished: readonly FinishedRound[],
): Promise<readonly string[]> {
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
