import type { Rule } from '../../cli/options/applicability.ts';
import type { Invocation } from '../../cli/options/invocation.ts';

const SIZED_BENCHMARKS = new Set([
  'sites',
  'all',
  'failover-memory',
  'large-database',
  'working-set',
  'verify',
  'migration',
  'operations',
  'recovery',
  'replay',
]);
const SINGLE_RUN_BENCHMARKS = new Set(['large-database', 'operations', 'gateway-memory']);
const UNTIMED_BENCHMARKS = new Set([
  ...SINGLE_RUN_BENCHMARKS,
  'migration',
  'failover-memory',
  'failover-steps',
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

/** @returns a warning for each option that has no effect */
export function checkOptions(invocation: Invocation): readonly string[] {
  const { name, given } = invocation;
  const rules = RULES[name]?.(invocation) ?? [];
  return [...given].flatMap((flag) => {
    const rule = rules.find(([applies, flags]) => applies && flags.includes(flag));
    return rule === undefined ? [] : `${flag} has no effect ${rule[2]}.`;
  });
}
