import { contains, type GtidSet } from '../../common/gtid/set.ts';
import type { Failover } from '../decide/decision.ts';
import { everything } from '../decide/observation.ts';
import { mayFence } from '../decide/quorum.ts';
import { controlOf, type Context } from './context.ts';
import { closeQuickly, demote } from './demote.ts';
import { afterGateways } from './drain-gateways.ts';

/** Timeout for the replicas to catch up once the old primary has stopped accepting writes, ms. */
const CATCH_UP_MS = 3000;
/** Interval between polls of the replicas, ms. */
const POLL_MS = 5;

/**
 * Failover step 1, only if the old primary still works: closes it gracefully, and waits for its
 * replicas to catch up. No later step is skipped: the replicas are fenced as in any failover. If
 * they are too slow, the election chooses the old primary again.
 * @returns the plan for the remaining steps
 */
export async function drain(context: Context, plan: Failover): Promise<Failover> {
  const { from, fence } = plan;
  if (!plan.drain || from === undefined) return plan;
  const { clock, journal } = context;
  let began = clock.now();
  // If the other members are not a quorum, the old primary is fenced too. It may then have to
  // become a replica immediately, which requires a full demotion.
  const close = (): ReturnType<typeof demote> => {
    began = clock.now();
    return (fence.length < context.quorum ? demote : closeQuickly)(context, from);
  };
  const isPlanned = plan.situation === 'switchover' || plan.situation === 'leaving';
  if ((await (isPlanned ? afterGateways(context, from, close) : close())) === 'restarted')
    return plan;
  const { executed } = await controlOf(context, from).status();
  const until = clock.now() + CATCH_UP_MS + context.watch.commitGraceMs(from);
  const caughtUp = await waitForReplicas(context, plan, { executed, until });
  const result = caughtUp
    ? 'its replicas have received all its transactions'
    : 'its replicas did not catch up in time';
  journal.note('PRIMARY_DRAINED', `${from} has stopped accepting writes, and ${result}`, {
    durationMs: clock.now() - began,
  });
  return caughtUp && plan.situation === 'leaving' ? withoutOldPrimary(context, plan) : plan;
}

/**
 * Drops the old primary from the plan unless the quorum needs it. A member that is shutting down is
 * slow to fence, and useless as a replica.
 */
function withoutOldPrimary({ watch, quorum }: Context, plan: Failover): Failover {
  const verdict = mayFence(watch.known(), plan.from);
  const isNeeded = verdict.kind !== 'may' || verdict.drain || plan.fence.length < quorum;
  return { ...plan, drain: isNeeded };
}

/**
 * Waits until the preferred member has applied `executed`. Without a preferred member, waits until
 * as many replicas have received it as must acknowledge a commit.
 */
async function waitForReplicas(
  context: Context,
  { fence, prefer }: Failover,
  { executed, until }: { executed: GtidSet; until: number },
): Promise<boolean> {
  const hasAll = async (name: string): Promise<boolean> => {
    const status = await controlOf(context, name)
      .status()
      .catch(() => undefined);
    return (
      status !== undefined &&
      contains(name === prefer ? status.executed : everything({ status }), executed)
    );
  };
  while (context.clock.now() < until) {
    const results = await Promise.all(fence.map(hasAll));
    const ready = fence.filter((_, index) => results[index] === true);
    const enough = Math.max(1, context.acknowledgments);
    if (prefer === undefined ? ready.length >= enough : ready.includes(prefer)) return true;
    await context.clock.sleep(POLL_MS);
  }
  return false;
}
