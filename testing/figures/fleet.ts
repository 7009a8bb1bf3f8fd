/*
 * `fleet.ts local|kubernetes [DRILL OPTION…]` runs the drill `gateway-fleet`, and records its pause
 * and its aborted transactions in the documentation, even if they exceed the drill's limits.
 */
import { spawnSync } from 'node:child_process';
import { programPath } from '../../common/paths.ts';
import { verdictsOf, type Outcome } from '../../drills/results.ts';
import { originNow, readFigures } from './tables/record.ts';
import { writeFigures } from './tables/writer.ts';

const [target = 'local', ...options] = process.argv.slice(2);
const origin = originNow();
const where = target === 'local' ? ['--production'] : ['--target', target];
const drill = ['drill', 'gateway-fleet', '--no-time-limits', '--json', ...where, ...options];
const { stdout, status } = spawnSync(process.execPath, [programPath('cli/main.ts'), ...drill], {
  encoding: 'utf8',
  stdio: ['ignore', 'pipe', 'inherit'],
});
const { outcomes = [] } = JSON.parse(stdout || '{}') as { readonly outcomes?: readonly Outcome[] };
const [verdict] = verdictsOf(outcomes);
const aborts = verdict?.evidence.join().match(/(\d+) were aborted with error 1213/)?.[1];
if (verdict === undefined || aborts === undefined)
  throw new Error(`gateway-fleet reported no figures. Fix the cause, and retry.\n${stdout}`);

const all = readFigures();
const writeGapMs = Math.round(verdict.figures.longestWriteGapMs);
const run = { ...origin, writeGapMs, aborts: Number(aborts) };
writeFigures({ ...all, fleet: { ...all.fleet, [target]: run } });
process.exitCode = status ?? 1;
