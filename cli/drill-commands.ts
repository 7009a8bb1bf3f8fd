import { Option, type Command } from 'commander';
import { DURABILITIES } from '../common/mysql/durability.ts';
import { decimal, does, MAX_SEED, path, paths, whole } from './options/arguments.ts';

const EDGES = 'http://127.0.0.1:8000,http://127.0.0.1:8001';
export const PRODUCTION = [
  '--production',
  'emulate production: 1,000 connections, 2,000 tables, disk and network latency',
] as const;

/** Adds the options shared by the commands that run drills. */
export const asDrill = (command: Command): Command =>
  command
    .option(
      '--slack <n>',
      'multiply all timeouts by this factor, for a busy machine',
      decimal(1, 100),
      1,
    )
    .option(
      '--out <dir>',
      'directory for the request history of each run (JSON Lines)',
      path,
      'drill-reports',
    )
    .option('--json', 'print the results as JSON')
    .option(
      '--url <a,b>',
      'nginx URLs on Kubernetes, comma-separated, ordered by node name',
      EDGES,
    );

/** Declares the commands that inject faults, and check what clients see. */
export function addDrillCommands(program: Command): void {
  asDrill(program.command('drill'))
    .description('Inject a failure under load and verify that no write is lost')
    .argument('[names...]', 'drills to run, or "all"; omit to list them')
    .option('--runs <k>', 'number of runs of each drill; medians are reported', whole(1, 1000), 1)
    .option(
      '--slowdown <n>',
      "multiply the clients' pauses by this factor, for a slow machine",
      decimal(1, 20),
    )
    .option('--minutes <n>', 'duration of the cpu-shortage drills (default: 10)', decimal(0.1, 60))
    .addOption(
      new Option('--durability <mode>', 'use the drills for this mysql.durability').choices(
        DURABILITIES,
      ),
    )
    .option('--no-time-limits', 'check data, requests and recovery, but not how long they take')
    .option(...PRODUCTION)
    .option('--here', 'use the running installation instead of a temporary one')
    .action(does(async () => (await import('../drills/main.ts')).drill));
  asDrill(program.command('chaos'))
    .description('Inject random faults, and check what SQL and API clients see')
    .option('--minutes <n>', 'duration of the run, in minutes', decimal(0.1, 10_000), 5)
    .option(
      '--seed <s>',
      'random seed; the same seed injects the same faults',
      whole(0, MAX_SEED),
      1,
    )
    .option(
      '--round <n>',
      'run only this round of the seed, to repeat a failure',
      whole(1, 100_000),
    )
    .option('--rounds <n>', 'number of rounds to run, instead of a duration', whole(1, 100_000))
    .option('--sql-only', 'run only the database and SQL clients, without the web stack')
    .option('--sites', 'like --sql-only, with a standby site, a reader and planned switches')
    .option(...PRODUCTION)
    .action(does(async () => (await import('../drills/main.ts')).chaos));
  program
    .command('history')
    .description('Check recorded drill histories for consistency violations')
    .argument('<files...>', 'history files, drill-reports/….jsonl', paths)
    .action(does(async () => (await import('../drills/api/history/main.ts')).history));
}
