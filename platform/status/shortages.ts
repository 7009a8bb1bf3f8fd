import { UNRESPONSIVE } from '../../common/health/layer-health.ts';
import { acknowledgments, quorum } from '../../common/mysql/members.ts';
import type { TableRow } from './process.ts';
import type { HealthProblem, StatusView } from './view.ts';

/** How many processes of a layer must respond, and the consequence of fewer. */
const NEEDS = [
  { kind: 'gateway', name: 'gateways', least: () => 1, so: 'applications cannot connect' },
  { kind: 'nginx', name: 'nginx processes', least: () => 1, so: 'the API is unavailable' },
  { kind: 'web', name: 'web processes', least: () => 1, so: 'the API is unavailable' },
  {
    kind: 'sentinel',
    name: 'Sentinels',
    least: quorum,
    so: 'they have no quorum, and cannot replace a failed Redis master',
  },
] as const;

export const isUnresponsive = ({ health, problem }: TableRow): boolean =>
  health === 'silent' || problem === UNRESPONSIVE;

const responding = (some: number, all: number, name: string): string =>
  `${some} of ${all} ${name} ${some === 1 ? 'responds' : 'respond'}`;

function memberShortage({ operator }: StatusView): readonly HealthProblem[] {
  const { members = [] } = operator ?? {};
  const some = members.filter(({ role }) => !['unreachable', 'reseeding'].includes(role)).length;
  const least = acknowledgments(members.length) + 1;
  if (some >= least || members.length === 0) return [];
  const text = `${responding(some, members.length, 'MySQL members')} to the operator, and a write needs ${least}`;
  return [{ subject: 'mysql', text, isCritical: true }];
}

/** Lists the layers that have too few responding processes to do their work. */
export function shortages(status: StatusView): readonly HealthProblem[] {
  const others = NEEDS.flatMap(({ kind, name, least, so }) => {
    const all = status.processes.filter((row) => row.kind === kind && row.state !== 'stopping');
    const some = all.filter((row) => row.state === 'running' && !isUnresponsive(row)).length;
    if (all.length === 0 || some >= least(all.length)) return [];
    const text = `${responding(some, all.length, name)}, so ${so}`;
    // Requests do not depend on the Sentinels.
    return [{ subject: kind, text, isCritical: kind !== 'sentinel' }];
  });
  return [...memberShortage(status), ...others];
}
