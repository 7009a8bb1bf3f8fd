import { PEER_CASES } from '../bench/cases/peers.ts';
import type { AllFigures } from './tables/record.ts';

/** One run of `npm run bench -- --keep`, `npm run measure` or fleet.ts. */
export interface Step {
  readonly command: 'bench' | 'measure' | 'fleet';
  readonly names: readonly string[];
  readonly options: string;
}

const bench = (options: string, ...names: string[]): Step => ({
  command: 'bench',
  names,
  options: `--keep ${options}`,
});
const measure = (runs: number, ...names: string[]): Step => ({
  command: 'measure',
  names,
  options: `--runs ${runs}`,
});

/** The commands that produce every figure in the documentation. */
export const STEPS: readonly Step[] = [
  bench('--pairs 5 --seconds 3', ...PEER_CASES.map(({ name }) => name)),
  bench('--pairs 5 --seconds 2', 'failover-steps'),
  bench('--pairs 5 --gigabytes 7', 'failover-memory'),
  measure(5, 'mysql-primary-kill'),
  measure(1, 'stack', 'no-fault', 'koa-kill', 'redis-all-kill', 'all-kill'),
  measure(1, 'power-cut', 'power-cut-catching-up', 'power-cut-caught-up'),
  measure(1, 'virtual-ip-kill', 'virtual-ip-pause'),
  { command: 'fleet', names: ['gateway-fleet'], options: 'local' },
  bench('--pairs 1', 'gateway-memory'),
  bench('--pairs 5 --seconds 4', 'gateway-statements'),
  bench('--pairs 3 --seconds 3', 'gateway-frameworks', 'gateway-tenants'),
  bench('--pairs 3 --seconds 2', 'capacity'),
  bench('--pairs 1 --seconds 60', 'batch-failover'),
  bench('--pairs 3 --seconds 2 --gigabytes 1', 'recovery'),
  bench('--pairs 1 --gigabytes 1', 'large-database'),
  bench('--pairs 1 --gigabytes 0.5', 'operations'),
  bench('--pairs 1 --seconds 600 --gigabytes 0.5', 'replay'),
  bench('--pairs 3 --seconds 120 --gigabytes 2', 'working-set'),
  bench('--pairs 7 --seconds 5 --gigabytes 2', 'verify'),
  bench('--pairs 3 --seconds 2', 'readers'),
  bench('--pairs 2 --seconds 10 --gigabytes 2', 'sites'),
  bench('--pairs 5 --gigabytes 5', 'migration'),
  bench('--pairs 3', 'migration-pause'),
];

/**
 * Drops the recorded results that no command in {@link STEPS} measures, because they would go
 * stale.
 */
export function onlyPlanned({ stack, drills, rates, fleet }: AllFigures): AllFigures {
  const names = new Set(STEPS.flatMap((step) => step.names));
  return {
    stack,
    drills: drills.filter(({ drill }) => names.has(drill)),
    rates: rates.filter(({ name }) => names.has(name)),
    fleet,
  };
}
