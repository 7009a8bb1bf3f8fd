import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StoredProperty } from '../../history/notes.ts';
import type { LoadOptions } from '../../load/load.ts';
import { markedRows } from '../../sql.ts';
import { complaintsIn, details, isPassed, type Outcome } from '../results.ts';
import { newMarker, removeRowsOf, runOnce } from '../run.ts';
import { NOTHING_FAILS, type Calm, type Ground } from '../scenario.ts';
import { primaryOf, withSql } from '../stack/table.ts';
import { schedule, type Kind } from './faults.ts';

export interface ChaosPlan<S extends Ground> {
  readonly seed: number;
  readonly minutes: number;
  readonly kinds: readonly Kind<S>[];
  readonly load: LoadOptions;
  /** Default: two seconds before each fault, three after it. */
  readonly calm?: Calm;
  /** Directory for the histories of rounds that went wrong. */
  readonly outDir: string;
  /** Time limit for the stack to be healthy after a fault. */
  readonly healMs: number;
}

const CALM: Calm = { beforeMs: 2000, afterMs: 3000 };

/** What came of all rounds. */
interface Chaos {
  readonly rounds: readonly Outcome[];
  /** What was wrong in a round, and rows that have changed after theirs; one sentence each. */
  readonly complaints: readonly string[];
  /** The complaints about rows that changed after their round. */
  readonly changedRows: readonly string[];
}

/** The rows that a round has left. Nobody changes them any more. */
interface Left {
  readonly name: string;
  readonly marker: string;
  readonly rows: ReadonlySet<string>;
}

/**
 * Breaks one thing after the other until the time is up or a fault does not happen. Each round is
 * checked at its end, and the rows of all rounds once more at the very end.
 */
export async function runChaos<S extends Ground>(
  { seed, minutes, kinds, load, calm = CALM, outDir, healMs }: ChaosPlan<S>,
  stage: S,
): Promise<Chaos> {
  const untilMs = stage.now() + minutes * 60_000;
  const rounds: Outcome[] = [];
  const [markers, left]: [string[], Left[]] = [[], []];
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
      left.push({ name, marker, rows: new Set(rows.map(textOf)) });
      // What was written down of it would only fill the disk.
      if (isPassed(outcome)) rmSync(file);
      if (stage.now() >= untilMs) break;
    }
    const complaints = rounds.flatMap((round) =>
      complaintsIn(round).map((text) => `${round.drill}: ${text}`),
    );
    const changedRows = await changedSince(stage, left);
    return { rounds, complaints: [...complaints, ...changedRows], changedRows };
  } finally {
    // A stack of the drill's own is deleted with all its rows.
    for (const marker of stage.own === null ? markers : []) await removeRowsOf(stage, marker);
  }
}

const textOf = ({ id, address, land_size: value }: StoredProperty): string =>
  `${id} ${address} ${value}`;

async function changedSince(
  { stack, signal }: Ground,
  left: readonly Left[],
): Promise<readonly string[]> {
  const primary = await primaryOf(stack, signal);
  const changes: string[] = [];
  for (const { name, marker, rows } of left) {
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
