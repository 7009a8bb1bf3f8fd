import { contains, type GtidSet } from '../../common/gtid/set.ts';
import { isPlanned, type Failover } from '../decide/decision.ts';
import { hasFileErrors } from '../decide/failover/disk.ts';
import { isDispensable } from '../decide/failover/switchover.ts';
import { describeWriters, isLong } from '../decide/failover/writers.ts';
import { everything } from '../decide/observation.ts';
import { readWriters } from '../mysql/status/writers.ts';
import { AbandonedError, controlOf, type Context } from './context.ts';
import { closeBeforeRollback, closeQuickly, demote } from './demote.ts';
import { makeEventsHarmless } from './drain-events.ts';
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
  const close = async (): Promise<Awaited<ReturnType<typeof closeBeforeRollback>> | 'open'> => {
    began = clock.now();
    if (isPlanned(plan) && !(await makeEventsHarmless(context, from)) && !isNeeded(context, plan))
      return 'open';
    if (fence.length < context.quorum) return demote(context, from);
    return (isNeeded(context, plan) ? closeQuickly : closeBeforeRollback)(context, from);
  };
  const closed = await (isPlanned(plan)
    ? afterGateways(context, from, close, () => hasLongWriter(context, plan, from))
    : close());
  if (closed === 'restarted') return plan;
  // As after a crash, the fence then keeps whatever the old primary still commits from the replicas.
  if (closed === 'open') return { ...plan, drain: false };
  const { executed } = await controlOf(context, from).status();
  const until = clock.now() + CATCH_UP_MS + context.watch.commitGraceMs(from);
  const caughtUp = await waitForReplicas(context, plan, { executed, until });
  const result = caughtUp
    ? 'its replicas have received all its transactions'
    : 'its replicas did not catch up in time';
  journal.note('PRIMARY_DRAINED', `${from} has stopped accepting writes, and ${result}`, {
    durationMs: clock.now() - began,
  });
  // An old primary that is shutting down, is rolling back or cannot create files would be slow to
  // fence, and useless as a replica, so the remaining steps leave it out.
  if (closed === 'rolling back') return { ...plan, drain: false };
  const isUseless =
    plan.situation === 'leaving' ||
    context.watch.known().some((member) => member.name === from && hasFileErrors(member));
  if (!caughtUp || !isUseless) return plan;
  // After a stall of the operator, the replicas count as silent until their next poll.
  if (isNeeded(context, plan)) await context.watch.refresh(fence);
  return { ...plan, drain: isNeeded(context, plan) };
}

/** Whether the old primary is needed for a quorum. */
const isNeeded = ({ watch, quorum }: Context, { from = '', fence }: Failover): boolean =>
  fence.length < quorum || !isDispensable(watch.known(), from);

/**
 * Looks for a long writer again, since one may have begun after the decision.
 * @throws AbandonedError if there is one that the change may not interrupt
 */
async function hasLongWriter(context: Context, plan: Failover, from: string): Promise<boolean> {
  const long = (await readWriters(controlOf(context, from))).filter(isLong);
  if (long.length === 0) return false;
  if (plan.mayInterrupt === true) return true;
  const text = `The switchover was canceled for a long writer on ${from}: ${describeWriters(long)}`;
  context.journal.note('LONG_WRITER', text);
  throw new AbandonedError(text);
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
