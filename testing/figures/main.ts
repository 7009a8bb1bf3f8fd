/*
 * `npm run figures` reruns the benchmarks and drills behind the figures in the documentation.
 * plan.ts lists the commands, and tables/record.ts defines the stored results. tables/writer.ts
 * saves them, and regenerates the documents.
 */
import { Argument, Command } from 'commander';
import { programPath } from '../../common/paths.ts';
import { attached } from '../../common/system/run.ts';
import { EXIT } from '../../common/terminal/command.ts';
import { reasonOf } from '../../common/terminal/reports.ts';
import { say, untilInterrupted } from '../../drills/command.ts';
import { untilIdle } from './idle.ts';
import { onlyPlanned, STEPS } from './plan.ts';
import { readFigures } from './tables/record.ts';
import { writeFigures } from './tables/writer.ts';

const { args } = new Command('npm run figures --')
  .description(
    'Measures every published figure, and rewrites the documentation. It needs an idle Linux machine, and root for some drills.',
  )
  .addArgument(
    new Argument('[names...]', 'default: all').choices(STEPS.flatMap(({ names }) => names)),
  )
  .parse();

const isWanted = (name: string): boolean => args.length === 0 || args.includes(name);
const steps = STEPS.map((step) => ({ ...step, names: step.names.filter(isWanted) })).filter(
  ({ names }) => names.length > 0,
);
const unfinished = new Set(steps);
const signal = untilInterrupted('The measurement was interrupted.');

try {
  for (const [index, step] of steps.entries()) {
    const [program, ...argv] =
      step.command === 'fleet'
        ? (['testing/figures/fleet.ts', step.options] as const)
        : ([
            'testing/scripts/main.ts',
            step.command,
            ...step.names,
            ...step.options.split(' '),
          ] as const);
    await untilIdle(say, signal);
    say(`Step ${index + 1} of ${steps.length}: ${program} ${argv.join(' ')}`);
    const code = await attached([process.execPath, programPath(program), ...argv]);
    if (code === EXIT.ok) unfinished.delete(step);
  }
  if (args.length === 0) writeFigures(onlyPlanned(readFigures()));
} catch (error) {
  say(reasonOf(signal.aborted ? signal.reason : error));
}

if (unfinished.size > 0) {
  const names = [...unfinished].flatMap((step) => step.names);
  say(`To run the steps that failed or remain: npm run figures -- ${names.join(' ')}`);
  process.exitCode = EXIT.failed;
}
