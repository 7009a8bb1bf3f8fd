import { type Command, Option } from 'commander';
import { dataPath, does, time } from '../options/arguments.ts';

const timeOrNow = (text: string): number | 'now' =>
  text.trim().toLowerCase() === 'now' ? 'now' : time(text);

/** `holdfast restore` and its subcommands, which inherit the options for the recovery point. */
export function addRestoreCommands(program: Command, defaultData: string): void {
  const restore = program
    .command('restore')
    .helpCommand(false)
    .description('Recover everything (into a new --data), a table or a database')
    .option(
      '--at <time>',
      'restore the transactions committed up to this time, or now for all (the default of a full restore)',
      timeOrNow,
    )
    .option(
      '--before <transaction>',
      'stop just before this GTID; find it with holdfast backup changes',
    )
    .option(
      '--cluster <id>',
      'cluster to restore if the repository has several: one ID for each shard, comma-separated',
    )
    .addOption(
      new Option(
        '--of <dir>',
        'original data directory, from which to read the repository location and password',
      )
        .argParser(dataPath)
        .default(defaultData, '.data'),
    )
    .addOption(
      new Option(
        '--events <mode>',
        'hold scheduled events until holdfast resume --events, or run them (default: hold with --at TIME, --before or --staging)',
      ).choices(['hold', 'run']),
    )
    .option('--staging', 'make a copy with new passwords, held events and its own backups')
    .action(does(async () => (await import('../../platform/local/backup/restore.ts')).restore));
  restore
    .command('table')
    .description('Bring a table back into the running cluster, from --at or --before')
    .argument('<table>', 'DATABASE.TABLE, as it was named then')
    .option('--as <table>', 'restore a copy under this name, without foreign keys and triggers')
    .action(does(async () => (await import('./in-place.ts')).restoreTable));
  restore
    .command('database')
    .description('Bring back what a database in the running cluster lacks, from --at or --before')
    .argument('<database>', 'its name at that time')
    .option('--as <database>', 'restore a copy under this name')
    .action(does(async () => (await import('./in-place.ts')).restoreDatabase));
}
