import type { Failover } from '../decide/decision.ts';
import type { ReachableMember, Contact, MemberObservation } from '../decide/observation.ts';
import { mayFence } from '../decide/quorum.ts';
import { NotLeadingError } from '../mysql/member-lock.ts';
import { controlOf, graceFor, RefusedError, settleEnough, type Context } from './context.ts';

/** How long a member may take to answer, ms. */
const LOOK_MS = 500;

/**
 * Step 2: sees that N − A members answer now, in the very sessions that will fence them. Nothing
 * has been changed on them yet.
 * @returns the members that answered
 * @throws RefusedError when they are too few
 */
export async function look(context: Context, plan: Failover): Promise<readonly ReachableMember[]> {
  const { from, fence, accept } = plan;
  const names = plan.drain && from !== undefined ? [...fence, from] : fence;
  const members = context.watch.known();
  const looks = members
    .filter(({ name }) => names.includes(name))
    .map((member) => lookAt(context, member));
  const wait = { enough: context.quorum, graceMs: graceFor(plan) };
  const seen = await settleEnough(context.clock, looks, wait);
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

async function lookAt(context: Context, member: MemberObservation): Promise<ReachableMember> {
  const { name } = member;
  const control = controlOf(context, name);
  const lock = context.locks.of(name);
  if (lock.occupied) throw new NotLeadingError(`${name} is being re-seeded`);
  await lock.take();
  return { ...member, contact: { kind: 'answers' }, status: await control.status(LOOK_MS) };
}
