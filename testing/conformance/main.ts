/*
 * `npm run conformance` checks that the simulation's model behaves like real MySQL. `sequence.ts`
 * runs the same random commands (`random-commands.ts`, `commands.ts`) on real members
 * (`real-stage.ts`) and on the model (`model-stage.ts`), and compares their state (`view.ts`).
 */

import { KINDS } from './random-commands.ts';
import { compareSequence, type Agreement } from './sequence.ts';

interface ConformanceOptions {
  /**
   * The number of random command sequences. Each runs on three new real members and on the model.
   */
  readonly seeds: number;
  /** The random seed of the first command sequence. Each further sequence uses the next integer. */
  readonly seed: number;
  /** The number of commands per sequence. */
  readonly commands: number;
  /** The number of sequences to run concurrently. They spend most of their time waiting. */
  readonly atOnce: number;
  /** Also wipe members, purge binary logs and break appliers. */
  readonly bad?: boolean;
}

/** The number of most recent commands to print when the model differs from MySQL. */
const SHOWN = 12;

/** Runs `npm run conformance`, and returns its exit code. */
export async function conformance({
  seeds,
  seed: first,
  commands: count,
  atOnce,
  bad = false,
}: ConformanceOptions): Promise<number> {
  const states = bad ? 'bad' : 'good';
  const all: Agreement[] = [];
  let next = first;
  await Promise.all(
    Array.from({ length: atOnce }, async () => {
      while (next < first + seeds) {
        const seed = next;
        next += 1;
        const agreement = await compareSequence({ seed, count, states });
        all.push(agreement);
        const { commands, lines, difference } = agreement;
        process.stdout.write(
          difference === undefined
            ? `seed ${seed}: ${commands.length} commands, no difference\n`
            : `seed ${seed} differs between the model and ` +
                `MySQL:\n${lines.slice(-SHOWN).join('\n')}\n${difference}\n`,
        );
      }
    }),
  );
  const tried = new Set(all.flatMap(({ commands }) => commands.map(({ kind }) => kind)));
  const missing = [...new Set(KINDS[states])].filter((kind) => !tried.has(kind));
  const kinds =
    missing.length === 0
      ? 'all command kinds covered'
      : `command kinds not covered: ${missing.join(', ')}`;
  const same = all.filter(({ difference }) => difference === undefined).length;
  process.stdout.write(`${same} of ${all.length} sequences without a difference, ${kinds}\n`);
  return same === all.length ? 0 : 1;
}
