import { describeProgress } from '../../common/health/member-progress.ts';
import type { Observation } from './installation.ts';
import { wait, type Action, type Decision } from './operation.ts';

/* A large member takes hours to restart, to be re-seeded or to catch up, so waits follow its progress. */

/** Describes the members that are starting or shutting down, except those that keep failing. */
const restartsIn = ({ processes }: Observation): readonly string[] =>
  processes.flatMap(({ name, problem, progress }) =>
    progress === undefined || problem !== undefined
      ? []
      : [`${name} ${describeProgress(progress)}`],
  );

/** Adds restarting members to the reason of a wait. Each new reason resets the operation's timeout. */
export const withRestarts = <A extends Action>(
  decision: Decision<A>,
  status: Observation,
): Decision<A> =>
  decision.kind === 'wait' ? wait([decision.reason, ...restartsIn(status)].join('; ')) : decision;

/**
 * Reads the step of a repair, and a number that falls as the step advances. The rest of the text also
 * changes while a repair keeps failing: it has the receiver's attempts, and the primary's new writes.
 */
function remainderOf(work: string): readonly [step: string, left: number] | undefined {
  const [, step, left = ''] = /^(\w+).*: ([\d,]+) transactions? left$/s.exec(work) ?? [];
  if (step !== undefined) return [step, Number(left.replaceAll(',', ''))];
  const [, copied] = /(\d+) of \d+ MB/.exec(work) ?? [];
  return copied === undefined ? undefined : ['cloning', -Number(copied)];
}

/**
 * Returns a function that tells whether any member has come further than in all earlier
 * observations, with a restart, a repair or its replication backlog.
 */
export function watchProgress(): (status: Observation) => boolean {
  const seen = new Set<string>();
  const fewestMissing = new Map<string, number>();
  const leastLeft = new Map<string, number>();
  return (status) => {
    const members = status.operator?.members ?? [];
    const known = seen.size;
    for (const text of restartsIn(status)) seen.add(text);
    let isCatchingUp = false;
    for (const { name, work, missingCount } of members) {
      const [step, left = Infinity] = remainderOf(work ?? '') ?? [];
      if (left < (leastLeft.get(`${name} ${step}`) ?? Infinity)) {
        isCatchingUp = true;
        leastLeft.set(`${name} ${step}`, left);
      }
      // A member that is down or being repaired falls behind again.
      if (typeof work === 'string' || typeof missingCount !== 'number') fewestMissing.delete(name);
      else if (missingCount < (fewestMissing.get(name) ?? Infinity)) {
        isCatchingUp ||= fewestMissing.has(name);
        fewestMissing.set(name, missingCount);
      }
    }
    return isCatchingUp || seen.size > known;
  };
}
