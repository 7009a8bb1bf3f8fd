import { Argument, Option, type Command } from 'commander';
import { podNames } from '../../common/deployment/kubernetes.ts';
import { does, MAX_SEED, since, time, whole } from '../options/arguments.ts';
import { withNamespace, withSettings } from '../settings/commands.ts';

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
    .action(does(async () => (await import('./events.ts')).events));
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
    .action(does(async () => (await import('./operate.ts')).logs));
}

function addStack(program: Command): void {
  withSettings(program.command('start'))
    .description('Start MySQL, Redis, the API and nginx locally, until Ctrl-C')
    .option('--links', 'let the dashboard simulate network partitions (Linux only)')
    .action(does(async () => (await import('./start.ts')).start));
  program
    .command('stop')
    .description('Stop all local processes gracefully and keep the data')
    .action(does(async () => (await import('../../platform/local/commands/stop.ts')).stop));
  program
    .command('status')
    .description('Show processes, replication state and recent events')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./operate.ts')).status));
  withNamespace(withSettings(program.command('doctor')))
    .description('Check a machine or a cluster, and explain what is broken')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./doctor.ts')).doctor));
  program
    .command('dashboard')
    .description('Print the link to the dashboard, which can inject faults')
    .argument('[history]', 'replay a recorded drill from its file, drill-reports/….jsonl')
    .option('--read-only', 'only observe: no test load and no faults')
    .option('--port <n>', 'local port of the dashboard (default: any free port)', whole(0, 65_535))
    .action(does(async () => (await import('../dashboard/dashboard.ts')).dashboard));
  addHistory(program);
  program
    .command('mysql')
    .description('Open the mysql client as root on the current primary')
    .argument(
      '[options...]',
      "a database and options for the mysql client, such as shop -e 'SELECT 1'",
    )
    .allowUnknownOption()
    .action(does(async () => (await import('./operate.ts')).mysql));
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
    .action(does(async () => (await import('../seed/seed.ts')).seed));
  program
    .command('passwords')
    .helpCommand(false)
    .description('Manage the MySQL and Redis passwords')
    .command('change')
    .description('Rotate the generated MySQL and Redis passwords without downtime')
    .action(does(async () => (await import('./passwords.ts')).change));
  program
    .command('reset')
    .description('Delete the data and built-in backups of a stopped stack')
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('../../platform/local/commands/reset.ts')).reset));
  program
    .command('uninstall')
    .description('Remove an installation from Kubernetes, and keep its data')
    .option('--delete-data', 'also delete the volume claims, the passwords and the state')
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('./uninstall.ts')).uninstall));
}

function addOperator(program: Command): void {
  program
    .command('switchover')
    .description('Promote a replica to primary without failing requests')
    .addArgument(
      new Argument('[member]', 'member to promote; if omitted, the operator chooses').choices(
        podNames('mysql'),
      ),
    )
    .option('--force', 'interrupt long writers instead of refusing, and skip pending comparisons')
    .action(does(async () => (await import('./operate.ts')).switchover));
  program
    .command('verify')
    .description('Check that all members and the standby site have the same rows')
    .action(does(async () => (await import('./verify.ts')).verify));
  program
    .command('pause')
    .description('Pause automatic failover and repair, or take one member out')
    .addArgument(
      new Argument('[member]', 'instead, drain this member and keep it stopped').choices(
        podNames('mysql'),
      ),
    )
    .action(does(async () => (await import('./operate.ts')).pause));
  program
    .command('resume')
    .description('Resume automatic failover and repair, or bring a member back')
    .addArgument(
      new Argument('[member]', 'instead, start this paused member').choices(podNames('mysql')),
    )
    .option('--events', 'instead, release the scheduled events that a restore has held')
    .action(does(async () => (await import('./operate.ts')).resume));
  program
    .command('failover')
    .description('Force a failover that the operator refused; may lose data')
    .requiredOption(
      '--accept-loss',
      'accept that transactions may be lost; they are listed before you confirm',
    )
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('./operate.ts')).failover));
}

function addUpgrade(program: Command): void {
  program
    .command('upgrade-mysql')
    .description('Upgrade MySQL from 8.4 to 9.7 without downtime')
    .option('--to <mysql>', 'directory of the new MySQL, or its image on Kubernetes')
    .option('--check', 'only check whether the upgrade is possible')
    .option('--replicas-only', 'stop before the switchover, which is the point of no return')
    .addOption(
      new Option('--rollback', 'return the upgraded replicas to the old MySQL').conflicts([
        'to',
        'check',
        'replicasOnly',
      ]),
    )
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('./upgrade-mysql.ts')).upgradeMysql));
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
    .action(does(async () => (await import('./operate.ts')).keepData));
  data
    .command('discard')
    .description("Discard a member's data and re-seed it from the primary")
    .addArgument(
      new Argument('<member>', 'MySQL member whose data is not in the binary log').choices(
        podNames('mysql'),
      ),
    )
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('./operate.ts')).discardData));
  program
    .command('sessions')
    .description('List clients, lock waits, and what a failover would end')
    .option('--statements', 'list the costliest statements of all members instead')
    .option('--all', "list every session or statement in full, with holdfast's own statements")
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./sessions.ts')).sessions));
  program
    .command('kill')
    .description('Kill a MySQL session that status or sessions reports')
    .addArgument(
      new Argument('<member>', 'member that the session is connected to').choices(
        podNames('mysql'),
      ),
    )
    .argument('<session>', 'connection ID of the session', whole(1, Number.MAX_SAFE_INTEGER))
    .action(does(async () => (await import('./operate.ts')).kill));
}

function addBackups(program: Command): void {
  const backup = program
    .command('backup')
    .description('Take a full backup now and verify it with a test restore')
    .action(does(async () => (await import('./backup.ts')).now));
  backup
    .command('list')
    .description('List full backups and the time ranges that can be restored')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./backup.ts')).list));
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
    .action(does(async () => (await import('./backup.ts')).changes));
  backup
    .command('adopt')
    .description('Declare that this installation has moved, and take over its earlier backups')
    .action(does(async () => (await import('./backup.ts')).adopt));
  backup
    .command('remove')
    .description('Delete all backups of a retired cluster')
    .requiredOption('--cluster <id>', 'its ID, as holdfast backup list shows it')
    .option('--yes', 'delete them; without it, only say what would be deleted')
    .action(does(async () => (await import('./backup.ts')).remove));
  backup
    .command('repair')
    .description('Rebuild the index of the backup repository')
    .action(does(async () => (await import('./backup.ts')).repair));
}

/** Declares the commands that run, observe and operate an installation. */
export function addOperationCommands(program: Command): void {
  addStack(program);
  addOperator(program);
  addDataAndSessions(program);
  addUpgrade(program);
  addBackups(program);
}
