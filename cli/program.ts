import { join } from 'node:path';
import { Argument, Command, Option } from 'commander';
import { DEFAULT_NAMESPACE } from '../common/deployment/kubernetes.ts';
import { WORK_DIR } from '../common/paths.ts';
import { endWithReader, UsageError, type Where } from '../common/terminal/command.ts';
import { printableLines } from '../common/terminal/printable.ts';
import packageJson from '../package.json' with { type: 'json' };
import { addDatabaseCommands } from './database/commands.ts';
import { addDrillCommands } from './drill-commands.ts';
import { failureOf } from './failure.ts';
import { addMigrateCommands } from './migrate/commands.ts';
import { addOperationCommands } from './operations/commands.ts';
import { checkOptions } from './options/applicability.ts';
import { dataPath, does, whole } from './options/arguments.ts';
import { HELP } from './options/help.ts';
import { invocationOf } from './options/invocation.ts';
import { selectShard } from './options/shard.ts';
import { needsPrimary } from './options/target.ts';
import { addRestoreCommands } from './restore/commands.ts';
import { addConfigCommands } from './settings/commands.ts';
import { addSiteCommands } from './site/commands.ts';

/*
 * Assembles the commands, which each directory declares in its commands.ts. Handlers are imported
 * on demand, to keep startup fast.
 */

const DATA = join(WORK_DIR, '.data');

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
  if (needsPrimary(name) && !invocation.given.has('--check'))
    await (await import('./site/standby.ts')).refuseOnStandby(name, where);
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
    .helpCommand(false)
    .exitOverride()
    .showHelpAfterError('(add --help for help)')
    .configureHelp(HELP)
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
  addOperationCommands(program);
  addRestoreCommands(program, DATA);
  addDatabaseCommands(program);
  addMigrateCommands(program);
  addSiteCommands(program);
  addConfigCommands(program);
  addDrillCommands(program);
  addCompletion(program);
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
