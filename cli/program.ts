import { join } from 'node:path';
import { Argument, Command, Option } from 'commander';
import { DEFAULT_NAMESPACE, podNames } from '../common/deployment/kubernetes.ts';
import { WORK_DIR } from '../common/paths.ts';
import { endWithReader, UsageError, type Where } from '../common/terminal/command.ts';
import { printableLines } from '../common/terminal/printable.ts';
import packageJson from '../package.json' with { type: 'json' };
import { addDatabaseCommands } from './database/commands.ts';
import { addDrillCommands } from './drill-commands.ts';
import { failureOf } from './failure.ts';
import { addMigrateCommands } from './migrate/commands.ts';
import { addDoctorCommand } from './operations/doctor-command.ts';
import { addUninstallCommand } from './operations/uninstall-command.ts';
import { addUpgradeCommand } from './operations/upgrade-command.ts';
import { checkOptions } from './options/applicability.ts';
import { dataPath, does, MAX_SEED, since, time, whole } from './options/arguments.ts';
import { invocationOf } from './options/invocation.ts';
import { selectShard } from './options/shard.ts';
import { addRestoreCommands } from './restore/commands.ts';
import { addConfigCommands, withSettings } from './settings/commands.ts';

/*
 * Declares every command with its arguments and options. Handlers are imported on demand, to keep
 * startup fast.
 */

function addHistory(program: Command): void {
  program
    .command('events')
    .description('Show the history of failovers, restarts and other events')
    .option(
      '--since <when>',
      'a duration such as 12h, or a time such as 08:42 (default: all)',
      since,
    )
    .option('--failovers', 'show only changes of the MySQL primary')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./operations/events.ts')).events));
  program
    .command('logs')
    .description("Show the last lines of a process's log")
    .argument('[name]', 'process name, such as web-0; omit it to list the names')
    .option(
      '--since <when>',
      'show all lines since a duration or a time, such as 12h or 08:42',
      since,
    )
    .option('-f, --follow', 'keep printing new log lines')
    .action(does(async () => (await import('./operations/operate.ts')).logs));
}

function addStack(program: Command): void {
  program.commandsGroup('Running holdfast:');
  withSettings(program.command('start'))
    .description('Start MySQL, Redis, the API and nginx locally, until Ctrl-C')
    .option('--links', 'let the dashboard simulate network partitions (Linux only)')
    .action(does(async () => (await import('./operations/start.ts')).start));
  program
    .command('stop')
    .description('Stop all local processes gracefully and keep the data')
    .action(does(async () => (await import('../platform/local/commands/stop.ts')).stop));
  program
    .command('status')
    .description('Show processes, replication state and recent events')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./operations/operate.ts')).status));
  addDoctorCommand(program);
  program
    .command('dashboard')
    .description('Print the link to the dashboard, which can inject faults')
    .argument('[history]', 'replay a recorded drill from its file, drill-reports/….jsonl')
    .option('--read-only', 'only observe: no test load and no faults')
    .option('--port <n>', 'local port of the dashboard (default: any free port)', whole(0, 65_535))
    .action(does(async () => (await import('./dashboard/dashboard.ts')).dashboard));
  addHistory(program);
  program
    .command('mysql')
    .description('Open the mysql client on the current primary')
    .argument('[options...]', "options for the mysql client, such as -u root or -e 'SELECT 1'")
    .allowUnknownOption()
    .action(does(async () => (await import('./operations/operate.ts')).mysql));
  program
    .command('seed')
    .description('Insert sample rows into the demo table of properties')
    .requiredOption('--rows <n>', 'number of rows to insert', whole(1, 10_000_000))
    .option(
      '--seed <s>',
      'random seed; the same seed generates the same rows',
      whole(0, MAX_SEED),
      1,
    )
    .action(does(async () => (await import('./seed/seed.ts')).seed));
  program
    .command('passwords')
    .helpCommand(false)
    .description('Manage the MySQL and Redis passwords')
    .command('change')
    .description('Rotate the generated MySQL and Redis passwords without downtime')
    .action(does(async () => (await import('./operations/passwords.ts')).change));
  program
    .command('reset')
    .description('Delete the data and built-in backups of a stopped stack')
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('../platform/local/commands/reset.ts')).reset));
  addUninstallCommand(program);
}

function addOperator(program: Command): void {
  program.commandsGroup('Managing the MySQL cluster:');
  program
    .command('switchover')
    .description('Promote a replica to primary without failing requests')
    .addArgument(
      new Argument('[member]', 'member to promote; if omitted, the operator chooses').choices(
        podNames('mysql'),
      ),
    )
    .option('--force', 'interrupt long writers instead of refusing, and skip pending comparisons')
    .action(does(async () => (await import('./operations/operate.ts')).switchover));
  program
    .command('verify')
    .description('Check that all members have the same rows')
    .action(does(async () => (await import('./operations/verify.ts')).verify));
  program
    .command('pause')
    .description('Pause automatic failover and repair, for maintenance')
    .action(does(async () => (await import('./operations/operate.ts')).pause));
  program
    .command('resume')
    .description('Resume automatic failover and repair')
    .option('--events', 'instead, release the scheduled events that a restore has held')
    .action(does(async () => (await import('./operations/operate.ts')).resume));
  program
    .command('failover')
    .description('Force a failover that the operator refused; may lose data')
    .requiredOption(
      '--accept-loss',
      'accept that transactions may be lost; they are listed before you confirm',
    )
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('./operations/operate.ts')).failover));
}

function addDataAndSessions(program: Command): void {
  const data = program
    .command('data')
    .description('Resolve data that was written without binary logging');
  data
    .command('keep')
    .description("Copy a member's data to all members, as InnoDB tables")
    .addArgument(
      new Argument('<member>', 'MySQL member whose data is not in the binary log').choices(
        podNames('mysql'),
      ),
    )
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('./operations/operate.ts')).keepData));
  data
    .command('discard')
    .description("Discard a member's data and re-seed it from the primary")
    .addArgument(
      new Argument('<member>', 'MySQL member whose data is not in the binary log').choices(
        podNames('mysql'),
      ),
    )
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('./operations/operate.ts')).discardData));
  program
    .command('sessions')
    .description('List clients, lock waits, and what a failover would end')
    .option('--all', 'list every session, with its whole statement')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./operations/sessions.ts')).sessions));
  program
    .command('kill')
    .description('Kill a MySQL session that status or sessions reports')
    .addArgument(
      new Argument('<member>', 'member that the session is connected to').choices(
        podNames('mysql'),
      ),
    )
    .argument('<session>', 'connection ID of the session', whole(1, Number.MAX_SAFE_INTEGER))
    .action(does(async () => (await import('./operations/operate.ts')).kill));
}

function addImport(program: Command): void {
  program
    .command('import')
    .description('Import an SQL dump or a seed script, all or nothing')
    .argument('<file>', 'SQL file, plain or gzip-compressed; - for standard input')
    .option('--database <name>', 'import into this database instead of the one that the dump names')
    .option('--replace', 'overwrite tables that have rows, and stored objects of the same name')
    .option('--check', 'validate the file without importing it; needs no running cluster')
    .action(does(async () => (await import('./database/import.ts')).importDump));
}

const DATA = join(WORK_DIR, '.data');

function addBackups(program: Command): void {
  program.commandsGroup('Backups:');
  const backup = program
    .command('backup')
    .description('Take a full backup now and verify it with a test restore')
    .action(does(async () => (await import('./operations/backup.ts')).now));
  backup
    .command('list')
    .description('List full backups and the time ranges that can be restored')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./operations/backup.ts')).list));
  backup
    .command('changes')
    .description('List DDL and bulk updates or deletes, to find a recovery point')
    .requiredOption(
      '--from <time>',
      'start of the period, such as 2026-12-17T10:00:00Z, or 10:00 for today',
      time,
    )
    .addOption(
      new Option('--to <time>', 'end of the period').argParser(time).default(Infinity, 'now'),
    )
    .action(does(async () => (await import('./operations/backup.ts')).changes));
  backup
    .command('adopt')
    .description('Declare that this installation has moved, and take over its earlier backups')
    .action(does(async () => (await import('./operations/backup.ts')).adopt));
  backup
    .command('remove')
    .description('Delete all backups of a retired cluster')
    .requiredOption('--cluster <id>', 'its ID, as holdfast backup list shows it')
    .option('--yes', 'delete them; without it, only say what would be deleted')
    .action(does(async () => (await import('./operations/backup.ts')).remove));
  backup
    .command('repair')
    .description('Rebuild the index of the backup repository')
    .action(does(async () => (await import('./operations/backup.ts')).repair));
  addRestoreCommands(program, DATA);
}

function addCompletion(program: Command): void {
  program
    .command('completion')
    .description('Print the tab completion script for a shell')
    .addArgument(
      new Argument('<shell>', 'for example: source <(holdfast completion bash)').choices([
        'bash',
        'zsh',
        'fish',
      ]),
    )
    .argument('[words...]', 'used by the script: print the completions of the last word')
    .action(
      does(async () => {
        const { completion } = await import('./options/completion.ts');
        return (_options: object, shell: string, words: readonly string[]) =>
          completion(program, shell, words);
      }),
    );
}

/** Formats an argument for the help: `NAME`, `NAME…` if variadic, `[NAME]` if optional. */
const argumentTerm = (argument: Argument): string => {
  const name = `${argument.name().toUpperCase()}${argument.variadic ? '…' : ''}`;
  return argument.required ? name : `[${name}]`;
};

/** Formats a command for the help's command list, with arguments and subcommands but no options. */
const subcommandTerm = (command: Command): string => {
  const names = command.commands.map((one) => one.name());
  const commands = names.join('|').length > 24 ? 'COMMAND' : names.join('|');
  const words = [command.name(), ...command.registeredArguments.map(argumentTerm)];
  return [...words, ...(commands === '' ? [] : [`[${commands}]`])].join(' ');
};

/**
 * Matches a password in a URL, which must be masked because commander echoes rejected arguments.
 */
const URL_PASSWORD = /(?<!jdbc):(?!\/\/| ).*@/g;

const helpWidth = (): number => Math.min(process.stdout.columns || 100, 100);

/**
 * Runs before every action: validates combinations of command and options, and applies `--shard`.
 */
async function prepare(program: Command, command: Command): Promise<void> {
  const where = command.optsWithGlobals<Where>();
  const invocation = invocationOf(command);
  const { name } = invocation;
  for (const warning of checkOptions(invocation))
    program.configureOutput().writeErr?.(`Warning: ${warning}\n`);
  const { npm_lifecycle_event: script, npm_config_data: taken } = process.env;
  if (script === name && taken !== undefined) {
    throw new UsageError(
      `npm did not pass --data on to holdfast. Run: npx holdfast ${name} --data DIR`,
    );
  }
  const { data, namespace } = await selectShard(name, where);
  if (where.shard !== undefined)
    program.setOptionValue('data', data).setOptionValue('namespace', namespace);
  // Exit when standard output is closed, except for the commands that must keep running.
  if (!/^(?:start|import|restore .*)$/.test(name)) endWithReader();
}

/**
 * Creates the commander program. After printing a usage error or the help, the program throws a
 * CommanderError instead of exiting.
 */
export function createProgram(): Command {
  const program = new Command('holdfast')
    .description(packageJson.description)
    .version(packageJson.version)
    .usage('COMMAND')
    .helpCommand(false)
    .exitOverride()
    .showHelpAfterError('(add --help for help)')
    .configureHelp({ showGlobalOptions: true, subcommandTerm })
    .configureOutput({
      getOutHelpWidth: helpWidth,
      getErrHelpWidth: helpWidth,
      outputError: (text, write) => write(printableLines(text.replaceAll(URL_PASSWORD, ':…@'))),
    })
    .addOption(
      new Option('--data <dir>', 'data directory of the local installation')
        .argParser(dataPath)
        .default(DATA, '.data'),
    )
    .addOption(
      new Option('--target <where>', 'platform').choices(['local', 'kubernetes']).default('local'),
    )
    .option('-n, --namespace <name>', 'Kubernetes namespace of the installation', DEFAULT_NAMESPACE)
    .option('--shard <k>', 'MySQL cluster to act on, if there are several', whole(0, 999))
    .hook('preAction', prepare);
  addStack(program);
  addDatabaseCommands(program);
  addImport(program);
  addMigrateCommands(program);
  addConfigCommands(program);
  addCompletion(program);
  addOperator(program);
  addDataAndSessions(program);
  addUpgradeCommand(program);
  addBackups(program);
  addDrillCommands(program);
  return program;
}

/** Runs a command. An error is written to standard error and sets the exit code. */
export async function run(args: readonly string[], program = createProgram()): Promise<void> {
  try {
    await program.parseAsync(args, { from: 'user' });
  } catch (error) {
    const { text, exitCode } = failureOf(error);
    process.stderr.write(text);
    process.exitCode = exitCode;
  }
}
