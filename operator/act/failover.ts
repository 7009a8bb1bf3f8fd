import type { Failover } from '../decide/decision.ts';
import { hasHandedOver, siteOf } from '../site/decide.ts';
import { alertClients } from './alert-clients.ts';
import { AbandonedError, type Context, ownSite, handOverOf, RefusedError } from './context.ts';
import { drain } from './drain.ts';
import { elect } from './elect.ts';
import { fence } from './fence.ts';
import { pollQuorum } from './poll-quorum.ts';
import { prepare } from './prepare.ts';
import { promote } from './promote.ts';
import type { Promotion } from './promotion.ts';

/**
 * Makes another member the primary, in the five steps that `docs/internals/failover.md` explains.
 * Every step is idempotent: an interrupted failover starts again with a new epoch.
 * @returns the name of the new primary
 * @throws RefusedError when too few members are available to fence (in which case none is fenced),
 * or no member can be promoted
 */
export async function failover(unprepared: Context, decided: Failover): Promise<string> {
  using context = await prepare(unprepared, decided);
  const began = context.clock.now();
  void alertClients(context, decided);
  const plan = await drain(context, decided);
  const responding = await pollQuorum(context, plan);
  if (plan.site !== ownSite(context) && hasHandedOver(responding, ownSite(context)))
    throw new AbandonedError('this site has already handed the writes over');
  const fenced = await fence(context, plan, responding);
  const winner = await elect(context, plan, fenced);
  // The winner has every acknowledged epoch row, and with it any handover to the other site.
  if (plan.site === undefined && siteOf(winner.status.row) !== ownSite(context))
    throw new RefusedError('the other site has the writes', 'See npx holdfast status.');
  const handOverTo = handOverOf(context, plan);
  await promote(context, { ...winner, handOverTo }, fenced.leasesExpireAt);
  if (handOverTo !== undefined) {
    context.journal.note('SITE_HANDED_OVER', 'This site has handed the writes to the other site');
    return winner.name;
  }
  if (winner.relayTo !== undefined)
    return await failover(context, await afterRelay(context, plan, winner));
  const ms = Math.round(context.clock.now() - began);
  context.journal.note('PRIMARY_PROMOTED', `${winner.name} promoted to primary after ${ms} ms`, {
    durationMs: ms,
  });
  return winner.name;
}

/**
 * Plans the second of two failovers during a MySQL upgrade. The member `relayTo` runs the preferred
 * MySQL release series, but lacked some transactions. The first failover promoted another member
 * only so that `relayTo` could replicate those transactions. The second failover can now promote
 * `relayTo`.
 */
async function afterRelay(context: Context, plan: Failover, relay: Promotion): Promise<Failover> {
  const followers = relay.followers.map(({ name }) => name);
  for (const name of followers) await context.followings.get(name);
  context.journal.note(
    'PRIMARY_CHANGE_STARTED',
    `A new primary is needed: ${relay.name} runs another MySQL series than ${relay.relayTo}, ` +
      'and has only passed its transactions on',
  );
  const members = [relay.name, ...followers];
  return { ...plan, drain: false, fence: members, prefer: relay.relayTo, isRelayed: true };
}
