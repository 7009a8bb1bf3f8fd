import { contains, type GtidSet } from '../../common/gtid/set.ts';
import type { Failover } from '../decide/decision.ts';
import { everything } from '../decide/observation.ts';
import { mayFence } from '../decide/quorum.ts';
import { controlOf, type Context } from './context.ts';
import { closeQuickly, demote } from './demote.ts';
import { afterGateways } from './drain-gateways.ts';

/** How long the replicas may take to get all that the closed primary has, ms. */
const CATCH_UP_MS = 3000;
/** Between two looks at them, ms. */
const LOOK_MS = 5;

/**
 * Step 1, only if the old primary still works: closes it in order, and lets its replicas get all
 * that it has. This replaces no later step: its replicas are fenced as in any failover. If they
 * are too slow, the election chooses the old primary again.
 * @returns the plan for the remaining steps
 */
export async function drain(context: Context, plan: Failover): Promise<Failover> {
  const { from, fence } = plan;
  if (!plan.drain || from === undefined) return plan;
  const { clock, journal } = context;
  let began = clock.now();
  // With too few others the old primary is fenced as well, and may have to follow at once.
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

/** A member that is shutting down is slow to fence, and of no use as a follower. */
function withoutOldPrimary({ watch, quorum }: Context, plan: Failover): Failover {
  const verdict = mayFence(watch.known(), plan.from);
  const isNeeded = verdict.kind !== 'may' || verdict.drain || plan.fence.length < quorum;
  return { ...plan, drain: isNeeded };
}

/**
 * Waits for the preferred member to have applied everything, or else for A members to have
 * received it.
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
    const responses = await Promise.all(fence.map(hasAll));
    const ready = fence.filter((_, index) => responses[index] === true);
    const enough = Math.max(1, context.acknowledgments);
    if (prefer === undefined ? ready.length >= enough : ready.includes(prefer)) return true;
    await context.clock.sleep(LOOK_MS);
  }
  return false;
}
