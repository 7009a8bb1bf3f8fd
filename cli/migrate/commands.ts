import { Option, type Command } from 'commander';
import { DEFAULT_MAX_PAUSE_MS } from '../../data/migrate/cutover/pause.ts';
import { decimal, does, oneMore, path } from '../options/arguments.ts';

const YES = ['-y, --yes', 'do not prompt for confirmation'] as const;
const MAX_PAUSE = [
  '--max-pause <seconds>',
  `abort if writes are paused for longer (default: ${DEFAULT_MAX_PAUSE_MS / 1000})`,
  decimal(0.1, 600),
] as const;

/**
 * Adds the argument and options for the source server. The command's handler parses the argument
 * instead of commander, because commander's errors would echo any password in the argument.
 */
const withSource = (command: Command): Command =>
  command
    .argument('<source>', 'mysql://USER@HOST:PORT/DATABASE or USER@HOST:PORT, without a password')
    .option('--databases <names...>', 'databases to migrate, besides that of the URL')
    .option('--way-back', 'keep the source current after the cutover, so that you can return to it')
    .option(
      '--password-file <file>',
      "file with the source's password (default: HOLDFAST_SOURCE_PASSWORD, or a prompt)",
      path,
    )
    .option(
      '--ca-file <file>',
      'require TLS, and verify the source with these CA certificates',
      path,
    )
    .option(
      '--account-password <user[=file]>',
      "prompt for an application's password, or read it from a file, to convert or merge its accounts; repeatable",
      (text, before?: readonly string[]) => oneMore(text, before ?? []),
    )
    .addOption(new Option('-p, --password [refused]').hideHelp());

/** `holdfast migrate` and its subcommands. */
export function addMigrateCommands(program: Command): void {
  const migrate = program
    .command('migrate')
    .helpCommand(false)
    .description('Move databases in from a running MySQL server')
    // Show the help when there are no arguments. Otherwise the default subcommand would only report
    // its missing argument.
    .hook('preSubcommand', (command) => {
      if (command.args.length === 0) command.help({ error: true });
    });
  withSource(migrate.command('check'))
    .description('Report what would stop a migration, and the grants that it needs')
    .action(does(async () => (await import('./start.ts')).check));
  withSource(migrate.command('start', { isDefault: true }))
    .description('Copy databases and follow their changes; return when the copy has caught up')
    .action(does(async () => (await import('./start.ts')).start));
  migrate
    .command('status')
    .description('Show the phase, progress and lag of the migration')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./steps.ts')).status));
  migrate
    .command('verify')
    .description('Compare all tables on both sides while they are in use')
    .action(does(async () => (await import('./steps.ts')).verify));
  migrate
    .command('recopy')
    .description('Copy tables that differ again, while applications keep writing')
    .argument('<tables...>', 'DATABASE.TABLE')
    .option(...YES)
    .action(does(async () => (await import('./recopy.ts')).recopy));
  migrate
    .command('cutover')
    .description('Verify the copy, fence the source, and open the copy to applications')
    .option(
      '--replicas <addresses...>',
      "HOST:PORT of the source's replicas, which must apply the fence too",
    )
    .option(
      '--ignore-other-replicas',
      'accept that any other replica could take writes if it is promoted',
    )
    .option(...MAX_PAUSE)
    .option(...YES)
    .action(does(async () => (await import('./steps.ts')).cutover));
  migrate
    .command('back')
    .description('Cut over to the source again, if the migration was started with --way-back')
    .option(...MAX_PAUSE)
    .option(...YES)
    .action(does(async () => (await import('./steps.ts')).back));
  migrate
    .command('cancel')
    .description('End the migration while applications use the source, and delete the copy')
    .option(...YES)
    .action(does(async () => (await import('./steps.ts')).cancel));
  migrate
    .command('finish')
    .description('End the migration after the cutover, and give up the way back')
    .option(...YES)
    .action(does(async () => (await import('./steps.ts')).finish));
}
