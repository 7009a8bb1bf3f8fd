import { run } from './run.ts';
import { describeFault, type Fault, type Schedule } from './schedule.ts';
import type { Rule } from './violation.ts';

/** The maximum number of history lines to print. The last ones are kept. */
const SHOWN = 120;

/**
 * Runs a schedule, and returns a readable report of its faults, event history and any violation.
 */
export function reportOf(schedule: Schedule): string {
  const lines: string[] = [];
  const { violation } = run(schedule, (at, who, what) =>
    lines.push(`${(at / 1000).toFixed(3).padStart(8)} s  ${who.padEnd(10)}  ${what}`),
  );
  const left = lines.length - SHOWN;
  return [
    `${schedule.operators} operators, ${schedule.lease ? 'a lease' : 'no lease'}, ` +
      `${schedule.load.writers} writers, seed ${schedule.seed}; faults:`,
    ...schedule.faults.map((fault) => `  ${describeFault(fault)}`),
    ...(schedule.incomplete === true ? ['  replicas are left with incomplete transactions'] : []),
    '',
    ...(left > 0 ? [`            … ${left} earlier lines omitted`] : []),
    ...lines.slice(-SHOWN),
    '',
    violation === undefined
      ? 'No invariant was violated.'
      : `Invariant violated at ${(violation.at / 1000).toFixed(3)} s: ${violation.rule}: ` +
        violation.message,
    '',
    `Schedule for a regression test: ${JSON.stringify(schedule)}`,
  ].join('\n');
}

/** The maximum number of runs spent on minimizing a schedule. */
const TRIES = 400;

/**
 * Reduces a failing fault schedule to a smaller one that violates the same invariant. The
 * reductions are: fewer faults, a single operator, no Kubernetes Lease, fewer writes, and shorter
 * or simpler faults.
 */
export function shrink(schedule: Schedule, rule: Rule): Schedule {
  let best = schedule;
  let tries = 0;
  for (let smaller: Schedule | undefined = best; smaller !== undefined && tries < TRIES;) {
    smaller = undefined;
    for (const candidate of candidates(best)) {
      tries += 1;
      if (breaks(candidate, rule)) {
        best = smaller = candidate;
        break;
      }
      if (tries >= TRIES) break;
    }
  }
  return best;
}

const breaks = (schedule: Schedule, rule: Rule): boolean => run(schedule).violation?.rule === rule;

/** Lists the one-step simplifications of a schedule, largest reductions first. */
function candidates(schedule: Schedule): readonly Schedule[] {
  const { faults, operators, lease, load } = schedule;
  const without = faults.map((_, index) => ({ ...schedule, faults: faults.toSpliced(index, 1) }));
  const plainer: Schedule[] = [
    ...(operators === 2 ? [{ ...schedule, operators: 1 } as const] : []),
    ...(lease ? [{ ...schedule, lease: false }] : []),
    ...(load.writers > 1 ? [{ ...schedule, load: { ...load, writers: 1 } }] : []),
    ...(load.pauseMs < 1000
      ? [{ ...schedule, load: { ...load, pauseMs: Math.round(load.pauseMs * 2) } }]
      : []),
  ];
  const milder = faults.flatMap((fault, index) =>
    milderOnes(fault).map((one) => ({ ...schedule, faults: faults.with(index, one) })),
  );
  return [...without, ...plainer, ...milder];
}

/** Simplifies a fault by rounding or halving its times. Values only decrease, so shrinking ends. */
function milderOnes(fault: Fault): readonly Fault[] {
  const rounded = Math.floor(fault.at / 1000) * 1000;
  return [
    ...(fault.forMs > 200 ? [{ ...fault, forMs: Math.round(fault.forMs / 2) }] : []),
    ...(rounded >= 2000 && rounded !== fault.at ? [{ ...fault, at: rounded }] : []),
    ...(fault.on !== undefined && fault.on.nth > 1
      ? [{ ...fault, on: { ...fault.on, nth: fault.on.nth - 1 } }]
      : []),
  ];
}
