import type { OperatorView } from '../../operator/view.ts';
import type { Observation } from './installation.ts';

export const UUID = '00000000-0000-0000-0000-000000000001';

/**
 * Builds an observation for tests.
 * @param text the members, each as `VERSION ROLE [TRANSACTIONS [SECONDS_WITHOUT_HEARTBEAT]]`
 * @param problem the startup error to report for unreachable members
 */
export function observation(text: string, problem?: string): Observation {
  const members = text.split(', ').map((member, index) => {
    const [version, role, count = '10', silent = '0'] = member.split(' ');
    return {
      name: `mysql-${index}`,
      version,
      role,
      heardSeconds: Number(silent),
      executed: `${UUID}:1-${count}`,
    };
  });
  const primary = members.find(({ role }) => role === 'primary')?.name ?? null;
  return {
    operator: { situation: 'healthy', primary, members } as unknown as OperatorView,
    processes: members
      .filter(({ role }) => role === 'unreachable')
      .map(({ name }) => ({ name, kind: 'mysql', state: 'backing-off', problem })),
  };
}
