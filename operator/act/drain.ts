import { contains, type GtidSet } from '../../common/gtid/set.ts';
import { isPlanned, type Failover } from '../decide/decision.ts';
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
 * Failover step 1, which runs only if the old primary still works. Gracefully stops writes on that
 * primary, and waits for the replicas to catch up. The later steps, including fencing, run as in
 * any failover. If the replicas catch up too slowly, the old primary is elected again.
 * @returns the plan for the remaining steps
 */
export async function drain(context: Context, plan: Failover): Promise<Failover> {
  const { from, fence } = plan;
  if (!plan.drain || from === undefined) return plan;
  const { clock, journal } = context;
  let began = clock.now();
  // `closeQuickly` stops writes sooner than `demote`, but does not prepare the old primary to
  // become a replica. Use `demote` if the other members alone are not a quorum, because the old
  // primary is then fenced too, and may have to become a replica immediately.
  const close = (): ReturnType<typeof demote> => {
    began = clock.now();
    return (fence.length < context.quorum ? demote : closeQuickly)(context, from);
  };
  if ((await (isPlanned(plan) ? afterGateways(context, from, close) : close())) === 'restarted')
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
 * Excludes the old primary from the remaining failover steps, unless it is needed for a quorum. The
 * old primary is shutting down, so it would be slow to fence and useless as a replica.
 */
function withoutOldPrimary({ watch, quorum }: Context, plan: Failover): Failover {
  const verdict = mayFence(watch.known(), plan.from);
  const isNeeded = verdict.kind !== 'may' || verdict.drain || plan.fence.length < quorum;
  return { ...plan, drain: isNeeded };
}

/**
 * Waits until the preferred candidate for promotion has applied the GTID set `executed`. If no
 * candidate is preferred, waits until enough replicas to acknowledge a commit have received that
 * set.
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
