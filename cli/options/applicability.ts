/*
 * Ensures that no option is silently ignored. An option that does not apply normally causes a
 * warning, so that scripts can pass the same options to every command. The option is refused
 * instead if ignoring it would make the command act on the wrong installation. shard.ts checks
 * `--shard`.
 */
import { UsageError } from '../../common/terminal/command.ts';
import type { Invocation } from './invocation.ts';
import { acceptsKubernetes, scopeOf } from './target.ts';

/** If `applies` is true, each of the flags causes the warning "--flag has no effect <reason>". */
export type Rule = readonly [applies: boolean, flags: readonly string[], reason: string];

const LOCATION = ['--target', '--namespace', '--data'];
const KUBERNETES_ONLY = ['--namespace', '--url'];
const DRILL_RUN = ['--runs', '--slack', '--out', '--json', '--url', '--namespace', '--data'];

const inPlaceRules = (): readonly Rule[] => [
  [true, ['--of', '--events', '--staging'], 'on a restore into the running cluster'],
];

const COMMAND_RULES: Readonly<Record<string, (invocation: Invocation) => readonly Rule[]>> = {
  synth: () => [
    [true, ['--target', '--data'], 'on synth, which always generates Kubernetes manifests'],
  ],
  completion: ({ operands }) => [[operands.length === 1, LOCATION, 'on the completion script']],
  dashboard: ({ operands, given, target }) => [
    [operands.length > 0, [...LOCATION, '--read-only'], 'on the replay of a recording'],
    [
      operands.length === 0 && target === 'local' && !given.has('--read-only'),
      ['--port'],
      'on a local installation, which serves its own dashboard',
    ],
  ],
  logs: ({ operands }) => [
    [operands.length === 0, ['--follow', '--since'], 'without a process name'],
  ],
  sessions: ({ given }) => [[given.has('--json'), ['--all'], 'with --json, which lists all']],
  import: ({ given }) => [
    [
      given.has('--check'),
      [...LOCATION, '--shard', '--replace'],
      'with --check, which reads only the file',
    ],
  ],
  'site join': ({ target }) => [
    [target === 'kubernetes', ['--settings', '--set'], 'with --target kubernetes'],
  ],
  'restore table': inPlaceRules,
  'restore database': inPlaceRules,
  monitoring: ({ operands }) => [
    [operands[0] === 'dashboard', ['--name', '--namespace'], 'on the Grafana dashboard'],
  ],
  uninstall: ({ given }) => [[!given.has('--delete-data'), ['--yes'], 'without --delete-data']],
  'upgrade-mysql': ({ given }) => [
    [given.has('--check'), ['--replicas-only', '--yes'], 'with --check'],
  ],
  drill: ({ operands, given, target }) => [
    [
      operands.length === 0,
      [...DRILL_RUN, '--slowdown', '--minutes', '--no-time-limits', '--production', '--here'],
      'on the list of drills',
    ],
    [
      target === 'kubernetes',
      ['--here'],
      'on Kubernetes, where drills always use the running installation',
    ],
    [
      target === 'local' && !given.has('--here'),
      ['--data'],
      'without --here: the drill uses a temporary stack',
    ],
    [given.has('--no-time-limits'), ['--slack'], 'with --no-time-limits'],
    [
      !operands.some((name) => name.startsWith('cpu-shortage')),
      ['--minutes'],
      'except on the cpu-shortage drills',
    ],
  ],
  chaos: ({ given, target }) => [
    [target !== 'local', ['--sql-only', '--sites', '--production'], 'on Kubernetes'],
    [given.has('--sites'), ['--production'], 'with --sites'],
    [given.has('--round'), ['--minutes', '--rounds'], 'with --round'],
    [given.has('--rounds'), ['--minutes'], 'with --rounds'],
    [target === 'local', ['--data'], 'on chaos, which uses a temporary stack'],
  ],
};

/** Whether the command line explicitly selects this machine, and not only by default. */
const selectsLocal = ({ target, given }: Invocation): boolean =>
  target === 'local' && ['--target', '--data', '--here'].some((flag) => given.has(flag));

function scopeRules(invocation: Invocation): readonly Rule[] {
  const { name, target } = invocation;
  const scope = scopeOf(name);
  if (scope === 'any target') return [];
  if (scope === 'kubernetes installation') return [[true, ['--data'], 'with --target kubernetes']];
  return [
    [scope === 'this machine', ['--data', '--namespace'], `on ${name}, which uses no installation`],
    [target === 'kubernetes', ['--data'], 'with --target kubernetes'],
    [selectsLocal(invocation), KUBERNETES_ONLY, 'on a local installation'],
  ];
}

function refuseUnsupportedTarget({ name, target }: Invocation): void {
  if (target === 'local' || acceptsKubernetes(name)) return;
  const remedy =
    name === 'reload'
      ? 'To change settings there, run npx holdfast synth, then kubectl apply -f dist/, or run helm upgrade.'
      : 'Omit --target kubernetes.';
  throw new UsageError(`holdfast ${name} does not support Kubernetes. ${remedy}`, {
    code: 'UNSUPPORTED_PLATFORM',
  });
}

/** Refuses options that select this machine when the command would act on Kubernetes. */
function refuseLocalTarget(invocation: Invocation): void {
  const { name } = invocation;
  if (scopeOf(name) !== 'kubernetes installation' || !selectsLocal(invocation)) return;
  const instead = name === 'uninstall' ? ' holdfast reset deletes a local installation.' : '';
  throw new UsageError(
    `holdfast ${name} acts only on Kubernetes. Omit --data and --target local.${instead}`,
    { code: 'UNSUPPORTED_PLATFORM' },
  );
}

/** Refuses a flag that names an installation on Kubernetes when the command would run locally. */
function refuseMissingTarget({ name, target }: Invocation, flag: string): void {
  const ignoresTarget = ['any target', 'kubernetes installation'].includes(scopeOf(name) ?? '');
  if (target === 'kubernetes' || ignoresTarget || !KUBERNETES_ONLY.includes(flag)) return;
  const remedy = acceptsKubernetes(name)
    ? `Add --target kubernetes, or omit ${flag}`
    : `Omit ${flag}`;
  throw new UsageError(
    `${flag} names an installation on Kubernetes, but holdfast ${name} would act on a local one. ${remedy}.`,
  );
}

/**
 * Checks that every option on the command line applies to the command.
 * @returns a warning for each option that has no effect
 * @throws UsageError if the options name one installation, but the command would act on another
 */
export function checkOptions(invocation: Invocation): readonly string[] {
  refuseUnsupportedTarget(invocation);
  refuseLocalTarget(invocation);
  const rules = [
    ...(COMMAND_RULES[invocation.name]?.(invocation) ?? []),
    ...scopeRules(invocation),
  ];
  const warnings: string[] = [];
  for (const flag of invocation.given) {
    const [, , reason] = rules.find(([applies, flags]) => applies && flags.includes(flag)) ?? [];
    if (reason === undefined) refuseMissingTarget(invocation, flag);
    else warnings.push(`${flag} has no effect ${reason}.`);
  }
  return warnings;
}
