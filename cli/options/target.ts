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

/** Commands that act on one MySQL cluster of an installation, and so accept `--shard`. */
const FOR_ONE_SHARD = [
  'status',
  'events',
  'logs',
  'mysql',
  'import',
  'migrate check',
  'migrate start',
  'database create',
  'database url',
  'database list',
  'database rotate',
  'account create',
  'account url',
  'account list',
  'account rotate',
  'account drop',
  'switchover',
  'verify',
  'pause',
  'resume',
  'failover',
  'data keep',
  'data discard',
  'sessions',
  'kill',
  'backup',
  'backup list',
  'backup changes',
  'backup remove',
  'backup repair',
  'restore table',
  'restore database',
  'upgrade-mysql',
];

const COMMANDS: Readonly<Record<Scope, readonly string[]>> = {
  installation: [
    ...FOR_ONE_SHARD,
    'config',
    'monitoring',
    'doctor',
    'scale',
    'migrate status',
    'migrate verify',
    'migrate recopy',
    'migrate cutover',
    'migrate back',
    'migrate cancel',
    'migrate finish',
    'passwords change',
    ...['invite', 'join', 'address', 'switch', 'promote', 'rejoin', 'remove'].map(
      (name) => `site ${name}`,
    ),
    'backup adopt',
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

/** Whether the command waits for a primary, which a standby site never has. */
export const needsPrimary = (name: string): boolean =>
  /^(?:(?:database|account|restore) .*|migrate (?:check|start)|import|seed)$/.test(name);

export const acceptsShard = (name: string): boolean => FOR_ONE_SHARD.includes(name);
