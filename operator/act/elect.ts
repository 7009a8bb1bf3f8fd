import { ACCEPT_LOSS, type Failover } from '../decide/decision.ts';
import { chooseWinner } from '../decide/failover/election.ts';
import { followersOf, mayChangeSource } from '../decide/failover/followers.ts';
import { planHandOver, seriesModel } from '../decide/failover/series.ts';
import { whyNoWitnesses } from '../decide/failover/witness.ts';
import { responding, type ReachableMember } from '../decide/observation.ts';
import { counts } from '../decide/quorum.ts';
import { differs } from '../decide/repair/unlogged.ts';
import { needsDemotion } from '../decide/roles.ts';
import { controlOf, RefusedError, type Context } from './context.ts';
import { demote } from './demote.ts';
import type { Fenced } from './fence.ts';
import type { Promotion } from './promotion.ts';
import { unblockApplier } from './repair/unblock-applier.ts';
import { ReturningMembers } from './returning-members.ts';

/** A member that has applied no transaction for this long is considered stuck, ms. */
const STUCK_MS = 10_000;
/**
 * Interval between polls of members that are applying their relay logs, ms. It grows with the wait,
 * because each poll slows the members down.
 */
const pollMs = (waitedMs: number): number => (waitedMs < 200 ? 5 : waitedMs < 1000 ? 25 : 100);
/**
 * How often a waiting election checks whether an applier is blocked or the old primary is reachable
 * again, ms.
 */
const SLOW_MS = 1000;
/**
 * How long an election waits for a preferred member to apply its relay log, ms. During a MySQL
 * upgrade, a member is preferred if it runs the same release series (such as 8.4) as the last
 * primary or the switchover target.
 */
const HAND_OVER_MS = 3000;

/**
 * Failover step 4: chooses the next primary. Usually one member has already applied every
 * transaction of the fenced members, and wins immediately. Otherwise the members apply their relay
 * logs until one can be chosen.
 * @throws RefusedError when no member can be promoted
 */
export async function elect(context: Context, plan: Failover, fenced: Fenced): Promise<Promotion> {
  const { clock, journal } = context;
  const { epoch } = fenced;
  const began = clock.now();
  const progress = new Progress();
  const returning = new ReturningMembers(context, epoch);
  const { prefer, accept } = plan;
  const model = accept === undefined ? seriesModel(context.watch.known(), prefer) : undefined;
  const { cold } = context.warmth;
  const { unverified } = context.comparisons;
  let { members } = fenced;
  let helpAt = began + SLOW_MS;
  for (;;) {
    if (accept === undefined) requireWitnesses(context, members);
    const stuck = progress.stuck(clock.now());
    const election = chooseWinner(members, { prefer, model, accept, stuck, cold, unverified });
    if (election.kind === 'refused') {
      members = await revealHungCommits(context, members, election);
      continue;
    }
    let waitingFor = election.kind === 'wait' ? election.members : [];
    if (election.kind === 'elected') {
      const winner = promotionOf(context, plan, { epoch, members }, election.member);
      // A member must finish applying its relay log before it can replicate from the election's
      // winner. The winner needs enough replicas to acknowledge its first commit, which records the
      // new epoch. If too few are ready, wait for the members that are still applying.
      const hasEnough = winner.followers.length >= context.acknowledgments;
      waitingFor = hasEnough ? [] : namesOfBusy(members, stuck);
      const next = planHandOver(winner, members, model);
      if (next.kind === 'wait' && clock.now() - began < HAND_OVER_MS) waitingFor = [next.member];
      if (waitingFor.length === 0) {
        const relayTo = next.kind === 'relay' && plan.isRelayed !== true ? next.member : undefined;
        return confirm(context, { ...winner, relayTo }, election.reason, began);
      }
    }
    journal.note(
      'ELECTION_WAITING',
      `Waiting for ${waitingFor.join(' and ')} to apply the relay log before a new ` +
        'primary is elected',
    );
    if (clock.now() > helpAt) {
      helpAt = clock.now() + SLOW_MS;
      returning.closeThawed();
      const awaited = members.filter(({ name }) => waitingFor.includes(name));
      for (const member of awaited) await unblockApplier(context, member);
    }
    await clock.sleep(pollMs(clock.now() - began));
    members = await pollAgain(context, [...members, ...returning.fenceReturning(members)]);
    progress.note(members, clock.now());
  }
}

/**
 * Checks that the fenced members together have every acknowledged write. A replica that restarted
 * with an unsynced relay log may have lost writes. Such a replica counts toward the quorum only if
 * the primary that sent those writes is fenced too.
 * @throws RefusedError if that primary is needed but was not fenced, or a member has restarted
 * since the quorum check
 */
function requireWitnesses({ quorum }: Context, members: readonly ReachableMember[]): void {
  const doubt = whyNoWitnesses(members.filter(counts), quorum);
  if (doubt !== undefined) throw new RefusedError(doubt.reason, doubt.remedy);
}

/**
 * Demotes old primaries, so that an election that found no winner can be retried. An old primary's
 * GTID set omits commits that still wait for an acknowledgment. A member with errant transactions
 * may then seem to be the only one with those commits, but must not be promoted. Demotion completes
 * the commits and adds them to the old primary's GTID set, so that the old primary can win.
 * @returns the members with their new status
 * @throws RefusedError with the given reason and remedy, when no demotion can help
 */
async function revealHungCommits(
  context: Context,
  members: readonly ReachableMember[],
  { reason, remedy }: { readonly reason: string; readonly remedy: string },
): Promise<readonly ReachableMember[]> {
  const writers = members.filter(({ status }) => needsDemotion(status));
  if (writers.length === 0 || !members.some(({ status }) => status.isMarkedErrant)) {
    throw new RefusedError(`no member can be promoted: ${reason}`, remedy);
  }
  for (const { name } of writers) await demote(context, name);
  return pollAgain(context, members);
}

/**
 * Logs and returns the election's winner.
 * @throws RefusedError if too few members can replicate from the winner, since the winner's first
 * commit would never be acknowledged
 */
function confirm(
  { clock, watch, journal, comparisons }: Context,
  winner: Promotion,
  reason: string,
  began: number,
): Promotion {
  const { name, followers, acknowledgments } = winner;
  if (followers.length >= acknowledgments) {
    journal.note('PRIMARY_ELECTED', `${name} elected as the new primary: ${reason}`, {
      durationMs: clock.now() - began,
    });
    if (differs(winner.status) || comparisons.unverified.includes(name)) {
      journal.warn(
        'UNVERIFIED_PRIMARY',
        `${name} is not known to have the same rows as the last primary: ` +
          (differs(winner.status)
            ? winner.status.mark.cause
            : 'a comparison after DDL was pending'),
      );
    }
    return winner;
  }
  const away = watch.known().filter(({ contact }) => contact.kind !== 'answers');
  throw new RefusedError(
    `${name} has every transaction, but no replica can acknowledge its commits: the others need ` +
      'transactions that are no longer in its binary logs, or cannot apply their relay logs',
    away.length > 0
      ? `Start ${away.map((member) => member.name).join(' or ')}, ` +
          'even if its data directory is empty.'
      : `If this persists, force its promotion: ${ACCEPT_LOSS}.`,
  );
}

function promotionOf(
  context: Context,
  { accept }: Failover,
  { epoch, members }: Pick<Fenced, 'epoch' | 'members'>,
  name: string,
): Promotion {
  const primary = members.find((member) => member.name === name);
  if (primary === undefined) {
    throw new Error(`${name} was elected, but is not among the fenced members`);
  }
  const followers = followersOf(members, {
    primary,
    needed: context.acknowledgments,
    known: responding(context.watch.known()),
  });
  return {
    name,
    status: primary.status,
    epoch,
    followers,
    acknowledgments: accept === undefined ? context.acknowledgments : 0,
  };
}

/**
 * Names the members that are still applying their relay logs, and cannot change source until they
 * finish.
 */
const namesOfBusy = (
  members: readonly ReachableMember[],
  stuck: readonly string[],
): readonly string[] =>
  members
    .filter(
      ({ name, status }) =>
        !mayChangeSource(status) && status.applier.running && !stuck.includes(name),
    )
    .map(({ name }) => name);

const pollAgain = (
  context: Context,
  members: readonly ReachableMember[],
): Promise<readonly ReachableMember[]> =>
  Promise.all(
    members.map(async (member) => ({
      ...member,
      status: await controlOf(context, member.name).status(),
    })),
  );

/** Tracks when each member last applied a transaction. */
class Progress {
  readonly #last = new Map<string, { readonly executed: string; readonly at: number }>();

  note(members: readonly ReachableMember[], now: number): void {
    for (const { name, status } of members) {
      const executed = JSON.stringify([...status.executed]);
      if (this.#last.get(name)?.executed !== executed) this.#last.set(name, { executed, at: now });
    }
  }

  /** Members that have applied nothing for too long. */
  stuck(now: number): readonly string[] {
    return [...this.#last].filter(([, { at }]) => now - at > STUCK_MS).map(([name]) => name);
  }
}
