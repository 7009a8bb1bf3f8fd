import { Option, type Command } from 'commander';
import { ROLES } from '../../common/mysql/database-names.ts';
import { does } from '../options/arguments.ts';

const FOR = [
  '--for <driver>',
  'print the form that a driver needs, such as mysql2, jdbc or rails',
] as const;
const READERS = ['--readers', 'print the URL of the readers instead of the gateway'] as const;
const COPY_TO = [
  '--copy-to <namespace>',
  "on Kubernetes, keep a copy of its Secret in your application's namespace",
] as const;

/** `holdfast database`, `holdfast account` and `holdfast import`. */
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
      '--also <names...>',
      'more databases that the account may create, use and drop, such as test_shop or test_shop_1..8',
    )
    .option(...COPY_TO)
    .option(...FOR)
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./database.ts')).create));
  database
    .command('url')
    .description('Print the connection URL of a database, with its password')
    .argument('<name>', 'name of the database')
    .option(...FOR)
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./database.ts')).url));
  database
    .command('list')
    .description('List the databases of your applications and their accounts')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./database.ts')).list));
  addRotate(database);
  addAccountCommands(program);
  addImport(program);
}

function addRotate(group: Command): void {
  group
    .command('rotate')
    .description('Generate a new password for an account; the old one remains valid')
    .argument('<user>', 'user name of the account')
    .option('--discard-old', 'finish a rotation: revoke the old password, and generate none')
    .option('--force', 'with --discard-old: also if open sessions still use the old password')
    .addOption(
      new Option(
        '--replace-new',
        'replace the new password of an unfinished rotation, and keep the old one',
      ).conflicts('discardOld'),
    )
    .action(does(async () => (await import('./database.ts')).rotate));
}

function addAccountCommands(program: Command): void {
  const account = program
    .command('account')
    .helpCommand(false)
    .description('Manage accounts for people, tools and applications');
  account
    .command('create')
    .description('Create an account with a role, and print a connection URL')
    .argument('<user>', 'user name of the account')
    .addOption(
      new Option('--role <role>', 'what the account may do').choices(ROLES).makeOptionMandatory(),
    )
    .option('--databases <names...>', 'databases that the account may use; not for admin')
    .option(...COPY_TO)
    .option(...FOR)
    .option(...READERS)
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./account.ts')).create));
  account
    .command('url')
    .description('Print the connection URL of an account, with its password')
    .argument('<user>', 'user name of the account')
    .option(...FOR)
    .option(...READERS)
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./account.ts')).url));
  account
    .command('list')
    .description('List the accounts with their roles and databases')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./account.ts')).list));
  addRotate(account);
  account
    .command('drop')
    .description('Remove an account and its stored password')
    .argument('<user>', 'user name of the account')
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('./account.ts')).drop));
}

function addImport(program: Command): void {
  program
    .command('import')
    .description('Import an SQL dump or a seed script, all or nothing')
    .argument('<file>', 'SQL file, plain or gzip-compressed; - for standard input')
    .option('--database <name>', 'import into this database instead of the one that the dump names')
    .option('--replace', 'overwrite tables that have rows, and stored objects of the same name')
    .option('--check', 'validate the file without importing it; needs no running cluster')
    .action(does(async () => (await import('./import.ts')).importDump));
}
