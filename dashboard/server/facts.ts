import type { OperatorView } from '../../operator/view.ts';
import { memberFacts } from '../../platform/status/member-facts.ts';
import type { Details } from '../protocol.ts';

/** The lines of `holdfast status` about a member. Other components have none. */
export function factsOf(name: string, operator: OperatorView | null): Details['facts'] {
  const member = operator?.members.find((one) => one.name === name);
  if (operator === null || member === undefined) return [];
  return [
    ['status', memberFacts(member, operator).join('; ')],
    ...(member.blockers ?? []).map(
      ({ reason, remedy }) => ['blocked', `${reason}. ${remedy}`] as const,
    ),
  ];
}
