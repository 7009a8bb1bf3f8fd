import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../../common/terminal/command.ts';
import { say, untilInterrupted } from '../../drills/command.ts';
import { runDrills } from '../../drills/main.ts';
import type { DrillOptions } from '../../drills/options.ts';
import { figuresOf } from '../../drills/results.ts';
import { OwnStack } from '../../drills/stack/temporary-stack.ts';
import { measureFootprint } from './footprint.ts';
import { merged, originNow, readFigures, type Origin, type StackFigures } from './tables/record.ts';
import { writeFigures } from './tables/writer.ts';

/** The argument of `npm run measure` that selects startup time and idle resource usage. */
const STACK = 'stack';
/** How long a new stack gets to finish its setup and to slow its polling. */
const SETTLE_MS = 60_000;
const REST_MS = 30_000;

/** `npm run measure`: runs drills and records their results in the documentation. */
export async function measure(options: DrillOptions, names: readonly string[]): Promise<number> {
  const origin = originNow();
  if (names.includes(STACK) || names.includes('all'))
    writeFigures({ ...readFigures(), stack: { ...origin, ...(await measureStack()) } });
  const drills = names.filter((name) => name !== STACK);
  if (drills.length === 0) return EXIT.ok;
  const { outcomes, passed } = await runDrills({ ...options, target: 'local' }, drills);
  const measured = figuresOf(outcomes).map((figures) => ({ ...origin, ...figures }));
  writeFigures(merged(readFigures(), measured));
  return passed ? EXIT.ok : EXIT.failed;
}

async function measureStack(): Promise<Omit<StackFigures, keyof Origin>> {
  await using own = await OwnStack.create({}, (line) => say(`  | ${line}`));
  const signal = untilInterrupted('The measurement was interrupted.');
  const stack = await own.start(signal);
  say('Waiting a minute for the stack to come to rest …');
  await sleep(SETTLE_MS, undefined, { signal }).catch(() => signal.throwIfAborted());
  const { readySeconds } = await stack.status();
  const footprints = await measureFootprint(own.dataDir, REST_MS);
  return {
    startSeconds: readySeconds ?? NaN,
    mebibytes: footprints.reduce((sum, { pssBytes }) => sum + pssBytes, 0) / 2 ** 20,
    cpu: footprints.reduce((sum, { cpu }) => sum + cpu, 0),
  };
}
