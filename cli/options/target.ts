/** What a command acts on. This determines whether `--target`, `--namespace` and `--data` apply. */
export type Scope =
  /** An installation on the platform that `--target` selects. */
  | 'installation'
  /** The local installation in `--data`. */
  | 'local installation'
  /** The installation in `--namespace`, even without `--target kubernetes`. */
  | 'kubernetes installation'
  /** Files or temporary servers on this machine. */
  | 'this machine'
  /** The command behaves the same for every `--target`. */
  | 'any target';

const COMMANDS: Readonly<Record<Scope, readonly string[]>> = {
  installation: [
    'config',
    'monitoring',
    'status',
    'events',
    'doctor',
    'scale',
    'logs',
    'mysql',
    'import',
    'migrate check',
    'migrate start',
    'migrate status',
    'migrate verify',
    'migrate recopy',
    'migrate cutover',
    'migrate back',
    'migrate cancel',
    'migrate finish',
    'database create',
    'database url',
    'database list',
    'database rotate',
    'account create',
    'account url',
    'account list',
    'account rotate',
    'switchover',
    'verify',
    'upgrade-mysql',
    'pause',
    'resume',
    'failover',
    'sessions',
    'kill',
    'passwords change',
    'backup',
    'backup list',
    'backup changes',
    'backup adopt',
    'backup remove',
    'backup repair',
    'restore table',
    'restore database',
    'data keep',
    'data discard',
    'drill',
    'chaos',
    'dashboard',
  ],
  'local installation': ['start', 'stop', 'seed', 'reset', 'reload', 'restore'],
  'kubernetes installation': ['adopt', 'uninstall'],
  'this machine': ['history'],
  'any target': ['synth', 'completion'],
};

/**
 * Returns a CLI command's scope, such as `local installation` or `this machine`.
 * @param name the command name, such as `backup list`
 * @returns undefined for a group of subcommands, such as `database`
 */
export const scopeOf = (name: string): Scope | undefined =>
  (Object.keys(COMMANDS) as Scope[]).find((scope) => COMMANDS[scope].includes(name));

/** Whether the command accepts `--target kubernetes`. */
export const acceptsKubernetes = (name: string): boolean =>
  ['installation', 'kubernetes installation', 'any target'].includes(scopeOf(name) ?? '');
