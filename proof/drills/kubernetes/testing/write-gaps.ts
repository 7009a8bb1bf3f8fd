import { readFileSync, writeFileSync } from 'node:fs';
import { figuresOf, type DrillFigures, type Outcome } from '../../results.ts';
import { Installation, URLS } from './installation.ts';

/*
 * `write-gaps.ts FILE [BASELINE]`, for `.ci/run --compare-dns`: installs a stack, runs the drills
 * that replace pods, and writes their figures to FILE. With the file of an earlier run as BASELINE,
 * it fails when a median write gap has grown too much. HOLDFAST_RUNS: runs of each drill.
 */

const DRILLS = ['primary-deleted-five-times', 'rollout-each-workload', 'drain-each-node'];
const RUNS = process.env['HOLDFAST_RUNS'] ?? '3';
const MAX_RATIO = 1.5;

async function measure(): Promise<readonly DrillFigures[]> {
  const installation = new Installation('holdfast-gaps');
  try {
    await installation.install();
    const options = ['--url', URLS.join(), '--runs', RUNS, '--no-time-limits', '--json'];
    const { child, ended } = installation.start('drill', ...options, ...DRILLS);
    child.stderr?.pipe(process.stderr);
    const { code, stdout } = await ended;
    if (code !== 0) process.exitCode = 1;
    return figuresOf((JSON.parse(stdout) as { readonly outcomes: readonly Outcome[] }).outcomes);
  } finally {
    await installation.remove();
  }
}

function compare(figures: readonly DrillFigures[], baseline: readonly DrillFigures[]): void {
  for (const drill of DRILLS) {
    const [now, before] = [figures, baseline].map((all) => all.find((one) => one.drill === drill));
    const gapMs = now?.writeGap[0] ?? NaN;
    const baselineMs = before?.writeGap[0] ?? NaN;
    const ratio = gapMs / baselineMs;
    const isPassed = ratio <= MAX_RATIO && now?.failed === 0;
    if (!isPassed) process.exitCode = 1;
    process.stdout.write(
      `${drill}: ${now?.failed} of ${now?.requests} requests failed; median write gap ` +
        `${Math.round(gapMs)} ms, ${ratio.toFixed(2)} times the baseline of ` +
        `${Math.round(baselineMs)} ms: ${isPassed ? 'passed' : 'FAILED'}\n`,
    );
  }
}

const [file = 'write-gaps.json', baselineFile] = process.argv.slice(2);
const figures = await measure();
writeFileSync(file, JSON.stringify(figures));
if (baselineFile !== undefined) {
  compare(figures, JSON.parse(readFileSync(baselineFile, 'utf8')) as readonly DrillFigures[]);
}
