import type { Failover } from '../decide/decision.ts';
import type { ReachableMember, Contact, MemberObservation } from '../decide/observation.ts';
import { mayFence } from '../decide/quorum.ts';
import { NotLeadingError } from '../mysql/locks/member-lock.ts';
import { controlOf, graceFor, RefusedError, settleEnough, type Context } from './context.ts';

/** Timeout for each member's status query, ms. */
const STATUS_TIMEOUT_MS = 500;

/**
 * Failover step 2: checks that a quorum responds right now, using the same sessions that will fence
 * the members. This step is read-only.
 * @returns the members that responded
 * @throws RefusedError when too few members respond
 */
export async function pollQuorum(
  context: Context,
  plan: Failover,
): Promise<readonly ReachableMember[]> {
  const { from, fence, accept } = plan;
  const names = plan.drain && from !== undefined ? [...fence, from] : fence;
  const members = context.watch.known();
  const polls = members
    .filter(({ name }) => names.includes(name))
    .map((member) => pollMember(context, member));
  const wait = { enough: context.quorum, graceMs: graceFor(plan) };
  const seen = await settleEnough(context.clock, polls, wait);
  const verdict = mayFence(
    members.map(
      (member) => seen.find(({ name }) => name === member.name) ?? { ...member, contact: SILENT },
    ),
    undefined,
  );
  if (verdict.kind === 'too-few' && accept === undefined) {
    throw new RefusedError(verdict.reason, verdict.remedy);
  }
  return seen;
}

const SILENT: Contact = { kind: 'silent', forMs: 0 };

async function pollMember(context: Context, member: MemberObservation): Promise<ReachableMember> {
  const { name } = member;
  const control = controlOf(context, name);
  const lock = context.locks.of(name);
  if (lock.isCloning) throw new NotLeadingError(`${name} is being re-seeded`);
  await lock.take();
  return {
    ...member,
    contact: { kind: 'answers' },
    status: await control.status(STATUS_TIMEOUT_MS),
  };
}
