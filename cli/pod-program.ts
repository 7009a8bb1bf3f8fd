import { Help, type Command } from 'commander';
import { UsageError, type Where } from '../common/terminal/command.ts';
import { createProgram } from './program.ts';

/**
 * The commands that the controller's Role suffices for. The others need files of the user's machine,
 * or further permissions.
 */
const IN_POD: ReadonlySet<string> = new Set([
  'status',
  'events',
  'logs',
  'mysql',
  'passwords',
  'switchover',
  'verify',
  'pause',
  'resume',
  'failover',
  'data',
  'sessions',
  'kill',
  'upgrade-mysql',
  'backup',
  'restore',
]);

const WITH_VALUES = 'Change the Helm values instead, and run helm upgrade';
const REMEDIES: Readonly<Record<string, string>> = {
  database:
    'The credentials of a database are in the Secret database-NAME. To add one, list it under databases in the Helm values',
  account:
    'The credentials of an account are in the Secret account-NAME. To add one, list it under accounts in the Helm values',
  reload: WITH_VALUES,
  scale: WITH_VALUES,
};

/** Without one of these arguments, `restore` would create a data directory. */
const IN_PLACE = ['table', 'database', '--help', '-h'];
const SECOND_RELEASE =
  'Use restore table or restore database, or install a second release with the values restore.repository and restore.until';

function refuse(what: string, remedy = "Use the npm package's CLI"): never {
  throw new UsageError(
    `${what} is not available in the container image. ${remedy} (see docs/guides/helm.md).`,
    { code: 'UNSUPPORTED_PLATFORM' },
  );
}

/** The CLI for a pod: it acts on the pod's namespace, and offers only the commands that work there. */
export function podProgram(namespace: string): Command {
  const program = createProgram();
  const defaults: Readonly<Record<string, string>> = { target: 'kubernetes', namespace };
  for (const option of program.options) {
    const name = option.attributeName();
    if (name === 'target' || name === 'data') option.hideHelp();
    if (defaults[name] === undefined) continue;
    option.default(defaults[name]);
    program.setOptionValueWithSource(name, defaults[name], 'default');
  }
  return program
    .configureHelp({
      ...program.configureHelp(),
      visibleCommands: (command) =>
        new Help()
          .visibleCommands(command)
          .filter((one) => command !== program || IN_POD.has(one.name())),
    })
    .hook('preSubcommand', (_program, command) => {
      const name = command.name();
      if (!IN_POD.has(name)) refuse(`holdfast ${name}`, REMEDIES[name]);
      if (name === 'restore' && !program.args.some((word) => IN_PLACE.includes(word)))
        refuse('A restore of everything', SECOND_RELEASE);
      if (program.opts<Where>().target === 'local') refuse('--target local', 'Omit the option');
    });
}
