import type { Rule } from '../../cli/options/applicability.ts';
import type { Invocation } from '../../cli/options/invocation.ts';
import { UsageError } from '../../common/terminal/command.ts';

const SIZED_BENCHMARKS = new Set([
  'all',
  'backup',
  'failover-memory',
  'large-database',
  'working-set',
  'skewed-kill',
  'verify',
  'migration',
  'recovery',
  'replay',
]);
const SINGLE_RUN_BENCHMARKS = new Set(['backup', 'large-database', 'gateway-memory']);
const UNTIMED_BENCHMARKS = new Set([
  ...SINGLE_RUN_BENCHMARKS,
  'migration',
  'failover',
  'failover-memory',
  'failover-steps',
  'mysql-primary-kill',
  'peers-kill',
]);

const RULES: Readonly<Record<string, (invocation: Invocation) => readonly Rule[]>> = {
  measure: ({ operands }) => [
    [true, ['--json'], 'on measure, which writes its results to the documentation'],
    [operands.every((name) => name === 'stack'), ['--runs', '--slack', '--out'], 'without a drill'],
  ],
  simulate: ({ given }) => [[given.has('--show'), ['--seeds', '--workers'], 'with --show']],
  bench: ({ operands }) => [
    [
      operands.length === 0,
      ['--pairs', '--seconds', '--gigabytes', '--production', '--keep'],
      'on the list of benchmarks',
    ],
    [!operands.some((name) => SIZED_BENCHMARKS.has(name)), ['--gigabytes'], 'on these benchmarks'],
    [
      operands.every((name) => SINGLE_RUN_BENCHMARKS.has(name) || name === 'replay'),
      ['--pairs'],
      'on these benchmarks',
    ],
    [operands.every((name) => UNTIMED_BENCHMARKS.has(name)), ['--seconds'], 'on these benchmarks'],
  ],
};

/**
 * @returns a warning for each option that has no effect
 * @throws UsageError if the target leaves nothing to measure
 */
export function checkOptions(invocation: Invocation): readonly string[] {
  const { name, target, operands, given } = invocation;
  if (target === 'kubernetes' && operands.every((one) => one === 'stack'))
    throw new UsageError('measure stack does not support Kubernetes. Omit --target kubernetes.');
  const rules = RULES[name]?.(invocation) ?? [];
  return [...given].flatMap((flag) => {
    const rule = rules.find(([applies, flags]) => applies && flags.includes(flag));
    return rule === undefined ? [] : `${flag} has no effect ${rule[2]}.`;
  });
}
