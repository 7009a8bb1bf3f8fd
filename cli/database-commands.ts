import { Option, type Command } from 'commander';
import { does } from './arguments.ts';

/** `holdfast database` and its subcommands. */
export function addDatabaseCommands(program: Command): void {
  const database = program
    .command('database')
    .helpCommand(false)
    .description('Manage the databases and accounts of your applications');
  database
    .command('create')
    .description('Create a database and an account for it, and print a connection URL')
    .argument('<name>', 'name of the database')
    .option('--user <user>', 'user name of the account (default: the name of the database)')
    .option(
      '--copy-to <namespace>',
      "on Kubernetes, keep a copy of its Secret in your application's namespace",
    )
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./database.ts')).create));
  database
    .command('url')
    .description('Print the connection URL of a database, with its password')
    .argument('<name>', 'name of the database')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./database.ts')).url));
  database
    .command('list')
    .description('List the databases of your applications and their accounts')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./database.ts')).list));
  database
    .command('rotate')
    .description('Generate a new password for an account; the old one remains valid')
    .argument('<user>', 'user name of the account')
    .option('--discard-old', 'finish a rotation: revoke the old password, and generate none')
    .addOption(
      new Option(
        '--replace-new',
        'replace the new password of an unfinished rotation, and keep the old one',
      ).conflicts('discardOld'),
    )
    .action(does(async () => (await import('./database.ts')).rotate));
}
