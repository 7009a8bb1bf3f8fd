import { join } from 'node:path';
import { Command } from 'commander';
import { asDrill, PRODUCTION } from '../../cli/drill-commands.ts';
import { dataPath, decimal, does, MAX_SEED, whole } from '../../cli/options/arguments.ts';
import { invocationOf } from '../../cli/options/invocation.ts';
import { WORK_DIR } from '../../common/paths.ts';
import { checkOptions } from './applicability.ts';

const MAX_COUNT = 1_000_000_000;

function addMeasurements(program: Command): void {
  asDrill(program.command('measure'))
    .description('Run drills and record their results in the documentation')
    .argument('<names...>', 'drills to run, "stack" for startup time and idle usage, or "all"')
    .option('--runs <k>', 'number of runs of each drill; medians are reported', whole(1, 1000), 1)
    .action(does(async () => (await import('../figures/measure.ts')).measure));
  program
    .command('footprint')
    .description('Measure the memory and CPU usage of each local process')
    .option('--seconds <n>', 'duration of the measurement, in seconds', whole(1, 600), 10)
    .option('--json', 'print the result as JSON')
    .option('--data <dir>', 'data directory', dataPath, join(WORK_DIR, '.data'))
    .action(does(async () => (await import('../figures/footprint.ts')).footprint));
}

function addComparisons(program: Command): void {
  program
    .command('simulate')
    .description('Test the operator against simulated MySQL servers and faults')
    .option('--seeds <n>', 'number of random fault schedules to run', whole(1, MAX_COUNT), 1000)
    .option('--seed <s>', 'first random seed', whole(1, MAX_SEED), 1)
    .option('--workers <n>', 'number of worker threads (default: one per CPU core)', whole(1, 1000))
    .option('--show', 'print the event log of the schedule that --seed selects')
    .action(does(async () => (await import('../simulation/main.ts')).simulate));
  program
    .command('conformance')
    .description('Compare the simulated MySQL with real servers')
    .option('--seeds <n>', 'number of random command sequences to run', whole(1, MAX_COUNT), 10)
    .option('--seed <s>', 'first random seed', whole(1, MAX_SEED), 1)
    .option('--commands <n>', 'number of commands per sequence', whole(1, MAX_COUNT), 20)
    .option('--at-once <n>', 'number of sequences to run concurrently', whole(1, 100), 3)
    .option(
      '--bad',
      'include failure states: lost data, purged binary logs, applier errors, blocked commits',
    )
    .action(
      does(async () => {
        return (await import('../conformance/main.ts')).conformance;
      }),
    );
  program
    .command('bench')
    .description('Measure throughput and latency against baselines')
    .argument(
      '[cases...]',
      'benchmarks to run, "all", or "peers" to compare with Group Replication and other proxies; omit to list them',
    )
    .option('--pairs <n>', 'number of runs of each benchmark and its baseline', whole(1, 100), 3)
    .option('--seconds <n>', 'duration of each run, in seconds', whole(1, 600), 5)
    .option(
      '--gigabytes <n>',
      'data size for "failover-memory", "large-database", "migration", "operations", "recovery", "replay", "verify" and "working-set", in GB',
      decimal(0.01, 100),
      1,
    )
    .option(...PRODUCTION)
    .option('--keep', 'also record the results, and update the tables that show them')
    .action(does(async () => (await import('../bench/main.ts')).bench));
}

/** Declares the test bench's commands. Each is the npm script of the same name. */
export function createScripts(): Command {
  const program = new Command('npm run').exitOverride().hook('preAction', (_, command) => {
    for (const warning of checkOptions(invocationOf(command)))
      process.stderr.write(`Warning: ${warning}\n`);
  });
  addMeasurements(program);
  addComparisons(program);
  return program;
}
