import type { MemberView, OperatorView } from '../../operator/view.ts';
import type { Part, State } from '../protocol.ts';
import type { Seen } from './platform.ts';

/** What the dashboard knows about a component besides its process or pod state. */
export interface Known {
  readonly operator: OperatorView | null;
  /** The component's last published state. */
  readonly before: Part | undefined;
  /** Whether the component was added by a scale-up and has not run yet. */
  readonly isNew?: boolean;
}

/** A replica that lags by more transactions or seconds than this is shown as catching up. */
const CLOSE = 500;
const CLOSE_SECONDS = 3;

/**
 * A member that is unreachable for less than this is still shown as up, because a busy machine can
 * delay a healthy member that long.
 */
const GRACE_MS = 1000;

const AWAY = {
  gone: 'dead',
  exited: 'ending',
  stopped: 'frozen',
  starting: 'starting',
  ending: 'ending',
} as const;

/** Derives a component's state from the platform's observation and the operator's status. */
export function partOf(seen: Seen, { operator, before, isNew }: Known): Part {
  const { name, kind, isCut, clients } = seen;
  if (seen.process === 'exited' && before !== undefined) return before;
  const process = seen.process === 'gone' && isNew === true ? 'starting' : seen.process;
  const isMember = kind === 'mysql';
  const member = isMember ? operator?.members.find((one) => one.name === name) : undefined;
  const part = {
    name,
    role: roleOf(seen, member) ?? before?.role ?? '',
    clients,
    lagSeconds: member?.lagSeconds ?? null,
    missing: member?.missingCount ?? null,
    ...alertOf(member),
    ...(seen.problem !== undefined && { problem: seen.problem }),
    ...(seen.inService === false && { isWithdrawn: true as const }),
  };
  if (process === 'gone' || process === 'stopped') {
    return { ...part, state: AWAY[process], role: '' };
  }
  if (isCut) return { ...part, state: 'cut' };
  if (process !== 'runs') return { ...part, state: AWAY[process], role: '' };
  // Keep showing a member's previous state if the operator is unavailable, or has only briefly lost
  // contact with the member.
  const isSilent = member?.role === 'unreachable' && (member.lastContactMs ?? 0) < GRACE_MS;
  if (isMember && (member === undefined || (isSilent && before?.state === 'up'))) {
    return { ...part, role: before?.role ?? '', state: before?.state ?? 'starting' };
  }
  return { ...part, state: member === undefined ? 'up' : stateOfMember(member) };
}

function roleOf({ kind, role }: Seen, member: MemberView | undefined): string | undefined {
  if (kind === 'redis' || kind === 'operator') return role ?? undefined;
  if (kind !== 'mysql') return '';
  if (member === undefined) return undefined;
  return ['primary', 'replica'].includes(member.role) ? member.role : '';
}

function alertOf(member: MemberView | undefined): Pick<Part, 'alert'> {
  if (member === undefined || member.role === 'unreachable') return {};
  if (member.markedErrant === true) return { alert: 'errant' };
  if ((member.blockers ?? []).length > 0) {
    return { alert: member.role === 'primary' ? 'writes blocked' : 'applier blocked' };
  }
  return member.role === 'fenced' && member.applying ? { alert: 'still applying' } : {};
}

function stateOfMember({ role, missingCount, lagSeconds, heardSeconds }: MemberView): State {
  if (role === 'primary') return 'up';
  if (role === 'fenced') return 'fenced';
  if (role === 'unreachable') return 'starting';
  const isClose =
    (missingCount ?? 0) <= CLOSE && Math.max(lagSeconds ?? 0, heardSeconds ?? 0) <= CLOSE_SECONDS;
  return role === 'replica' && isClose ? 'up' : 'healing';
}
