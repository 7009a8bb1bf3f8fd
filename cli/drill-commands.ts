import { Option, type Command } from 'commander';
import { DURABILITIES } from '../common/mysql/durability.ts';
import { decimal, does, MAX_SEED, path, paths, whole } from './options/arguments.ts';

const MAX_COUNT = 1_000_000_000;
const EDGES = 'http://127.0.0.1:8000,http://127.0.0.1:8001';
const PRODUCTION = [
  '--production',
  'emulate production: 1,000 connections, 2,000 tables, disk and network latency',
] as const;

/** Adds the options shared by the commands that run drills. */
const asDrill = (command: Command): Command =>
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

function addDrills(program: Command): void {
  program.commandsGroup('Testing and benchmarks:');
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
    .option(...PRODUCTION)
    .action(does(async () => (await import('../drills/main.ts')).chaos));
  asDrill(program.command('measure'))
    .description('Run drills and record their results in the documentation')
    .argument('<names...>', 'drills to run, "stack" for startup time and idle usage, or "all"')
    .option('--runs <k>', 'number of runs of each drill; medians are reported', whole(1, 1000), 1)
    .action(does(async () => (await import('../testing/figures/measure.ts')).measure));
  program
    .command('history')
    .description('Check recorded drill histories for consistency violations')
    .argument('<files...>', 'history files, drill-reports/….jsonl', paths)
    .action(does(async () => (await import('../drills/api/history/main.ts')).history));
}

function addComparisons(program: Command): void {
  program
    .command('simulate')
    .description('Test the operator against simulated MySQL servers and faults')
    .option('--seeds <n>', 'number of random fault schedules to run', whole(1, MAX_COUNT), 1000)
    .option('--seed <s>', 'first random seed', whole(1, MAX_SEED), 1)
    .option('--workers <n>', 'number of worker threads (default: one per CPU core)', whole(1, 1000))
    .option('--show', 'print the event log of the schedule that --seed selects')
    .action(does(async () => (await import('../testing/simulation/main.ts')).simulate));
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
        return (await import('../testing/conformance/main.ts')).conformance;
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
      'data size for "backup", "failover-memory", "large-database", "migration", "recovery", "replay", "skewed-kill", "verify" and "working-set", in GB',
      decimal(0.1, 100),
      1,
    )
    .option(
      '--baseline <dir>',
      'compare POST throughput or failover time with another checkout',
      path,
    )
    .option(...PRODUCTION)
    .option('--keep', 'also record the results, and update the tables that show them')
    .action(does(async () => (await import('../testing/bench/main.ts')).bench));
}

/** Declares the commands that test holdfast itself: drills, simulations and benchmarks. */
export function addTestingCommands(program: Command): void {
  addDrills(program);
  addComparisons(program);
}
