import type { MemberView, OperatorView } from '../../operator/view.ts';
import type { StackStatus } from '../../platform/status/view.ts';

/**
 * Lists the health problems of a stack, a few words each. In a healthy stack every process runs and
 * responds, one member is the primary, and the replicas are caught up and have no errant
 * transactions.
 */
export function problemsOf({ readySeconds, processes, operator }: StackStatus): readonly string[] {
  const members = processes.filter(({ kind }) => kind === 'mysql').map(({ name }) => name);
  return [
    ...(readySeconds === null ? ['the stack is still starting'] : []),
    ...processes
      .filter(({ state, health }) => state !== 'running' || health === 'silent')
      .map(({ name, state }) => `${name} is ${state === 'running' ? 'not responding' : state}`),
    ...processes
      .filter(({ inService }) => inService === false)
      .map(({ name }) => `${name} is withdrawn`),
    ...(operator === null
      ? ['the operator is not responding']
      : problemsOfMembers(operator, members)),
  ];
}

/** Lists the health problems of the MySQL members. @param names the names of all members */
export function problemsOfMembers(
  operator: OperatorView,
  names: readonly string[],
): readonly string[] {
  if (operator.site?.role === 'standby')
    return operator.situation === 'healthy' ? [] : [`the standby site is ${operator.situation}`];
  if (operator.primary === null) return ['there is no primary'];
  return names.flatMap((name) => {
    const member = operator.members.find((one) => one.name === name);
    if (member === undefined) return [`the operator's status does not list ${name}`];
    return problemOf(member, name === operator.primary ? 'primary' : 'replica') ?? [];
  });
}

function problemOf(
  { name, role, errant = '', lagSeconds, heardSeconds }: MemberView,
  expected: string,
): string | undefined {
  if (role !== expected) return `${name} is ${role}`;
  if (errant !== '') return `${name} has errant transactions: ${errant}`;
  // Tolerate a second of lag, because under load a replica never has the very latest transactions.
  const seconds = Math.max(lagSeconds ?? 0, heardSeconds ?? 0);
  return expected === 'replica' && seconds > 1 ? `${name} is ${seconds} s behind` : undefined;
}
