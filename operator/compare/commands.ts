import type { Verification } from '../../common/deployment/operator-api.ts';
import { RequestError } from '../../common/errors/api-error.ts';
import { COMPARISON_REFUSAL } from '../../common/mysql/switchover.ts';
import type { Context } from '../act/context.ts';
import type { ReachableMember } from '../decide/observation.ts';
import { counted, printable } from '../diagnose/text.ts';
import { isStandby } from '../site/decide.ts';
import type { Comparer, FullComparison } from './comparer.ts';
import { TOO_MANY_TABLES } from './listing.ts';
import type { Eligibility } from './participants.ts';

/** How long one request waits for the comparison. The command then sends another. */
const REQUEST_MS = 3000;
const POLL_MS = 20;

export interface Comparing {
  readonly context: Context;
  readonly comparer: Comparer;
  readonly eligibility: Eligibility;
}

/** Waits for a condition, but only for the duration of one request. */
async function awaitBriefly({ clock }: Context, isDone: () => boolean): Promise<boolean> {
  const deadline = clock.now() + REQUEST_MS;
  while (!isDone()) {
    if (clock.now() > deadline) return false;
    await clock.sleep(POLL_MS);
  }
  return true;
}

/**
 * A member that has missed one poll cannot be compared. If that ended the wait, the switchover
 * would time out on the same comparison.
 */
async function pollLateMembers({ watch }: Context): Promise<void> {
  const late = watch.known().filter(({ contact }) => contact.kind === 'silent');
  if (late.length > 0) await watch.refresh(late.map(({ name }) => name));
}

/**
 * Finishes the comparisons that DDL has left pending, on at least one possible successor. Otherwise a
 * switchover could replace rows that clients have seen.
 * @param to the requested successor; by default, any replica
 * @throws RequestError if that takes longer than one request. The comparison continues
 */
export async function finishPending(comparing: Comparing, to: string | undefined): Promise<void> {
  const { context, comparer, eligibility } = comparing;
  if (eligibility.primary === undefined) await pollLateMembers(context);
  const { primary } = eligibility;
  if (primary === undefined || primary.name === to) return;
  await comparer.recall();
  await comparer.lister.list(primary);
  const successors = (): readonly string[] =>
    eligibility.comparable(primary).filter((name) => name === (to ?? name));
  const isVerified = (): boolean =>
    successors().some((name) => !context.comparisons.unverified.includes(name));
  const isDone = (): boolean => successors().length === 0 || isVerified();
  if (context.comparisons.hasRebuilt) comparer.hurry('rebuilt');
  if (await awaitBriefly(context, isDone)) {
    if (context.comparisons.hasRebuilt && !isVerified()) await pollLateMembers(context);
    if (isDone()) return;
  }
  const tables = context.comparisons.rebuilt.map(({ table }) => printable(table.path));
  throw new RequestError(
    'COMPARISON_PENDING',
    `${COMPARISON_REFUSAL}: ${counted(tables.length, 'table')} left, now ${tables[0] ?? 'none'}` +
      `${comparer.problem === undefined ? '' : ` (${comparer.problem})`}. ` +
      '--force skips the comparison.',
  );
}

/**
 * Handles one request of `holdfast verify`.
 * @param since a comparison begins, unless one has begun since this Unix time
 */
export async function verify(comparing: Comparing, since: number): Promise<Verification> {
  const { context, comparer, eligibility } = comparing;
  if (context.platform.paused())
    throw new RequestError(
      'OPERATOR_PAUSED',
      'The operator is paused: run npx holdfast resume first.',
    );
  if (isStandby({ members: context.watch.known(), site: context.peer.observation }))
    throw new RequestError(
      'SITE_REFUSED',
      'This site is a standby. Run the command on the writable site.',
    );
  const { primary } = eligibility;
  if (primary !== undefined && (comparer.full?.startedAt ?? 0) < since) {
    await comparer.recall();
    await comparer.compareAll(primary);
  }
  if (context.comparisons.listing?.isTooLarge === true)
    return { since, state: 'failed', text: `The members' ${TOO_MANY_TABLES}.` };
  const { full } = comparer;
  full?.standby?.prolong();
  if (primary === undefined || full === undefined) {
    await context.clock.sleep(REQUEST_MS);
    return { since, state: 'waiting', text: 'no primary with free disk space accepts writes' };
  }
  const hasWork = (replicas: readonly string[]): boolean =>
    context.comparisons.of(replicas).next().done !== true;
  const isCurrent = (): boolean =>
    eligibility.primary?.name === primary.name && context.comparisons.listing?.isTooLarge !== true;
  comparer.hurry('all');
  await awaitBriefly(context, () => !isCurrent() || !hasWork(eligibility.comparable(primary)));
  // One missed poll of a replica must not end a comparison that may have run for hours.
  if (context.comparisons.size > 0 && full.differences.size === 0)
    await awaitBriefly(context, () => hasWork(eligibility.comparable(primary)));
  if (isCurrent() && !hasWork(eligibility.comparable(primary)))
    return { since, ...(await addStandby(comparing, full, resultOf(comparing, primary, full))) };
  const lag = hasWork(eligibility.ready(primary, true)) ? undefined : 'a replica lags too much';
  const obstacle = comparer.problem ?? lag;
  const done = Math.max(0, full.tables - context.comparisons.size);
  const text = `${done} of ${counted(full.tables, 'table')}, ${counted(full.rows, 'row')}`;
  return obstacle === undefined
    ? { since, state: 'running', text }
    : { since, state: 'waiting', text: `${text}; ${obstacle}` };
}

type Result = Pick<Verification, 'state' | 'text'>;

/** Once the members are done, compares the standby site, if there is one. */
async function addStandby(
  comparing: Comparing,
  full: FullComparison,
  members: Result,
): Promise<Result> {
  const { context, comparer } = comparing;
  if (context.peer.observation?.peer === undefined) return members;
  // A command that began meanwhile has replaced this comparison.
  if (comparer.full !== full) return { state: 'running', text: 'starting again' };
  const standby = comparer.compareStandby(full);
  await awaitBriefly(context, () => standby.result !== undefined);
  if (standby.result === undefined || comparer.full !== full)
    return {
      state: 'running',
      text: `the standby site, ${standby.tables} of ${counted(full.tables, 'table')}`,
    };
  const { isEqual, text } = standby.result;
  return { state: isEqual ? members.state : 'failed', text: `${members.text}\n${text}` };
}

function resultOf(
  { context, eligibility }: Comparing,
  primary: ReachableMember,
  { tables, rows, differences }: FullComparison,
): Result {
  const results = [...eligibility.obstacles(primary)].map(([name, obstacle]) => {
    const table = differences.get(name);
    if (table !== undefined) {
      const repair = 'It is re-seeded automatically: see npx holdfast status';
      return `${name} differs from the primary in ${printable(table)}. ${repair}.`;
    }
    const left = context.comparisons.of([name]).toArray().length;
    if (left === 0) return undefined;
    return `${name} was not compared in ${counted(left, 'table')}, because ${obstacle}.`;
  });
  const problems = results.filter((line) => line !== undefined);
  if (problems.length > 0) return { state: 'failed', text: problems.join('\n') };
  const size = `${counted(tables, 'table')}, ${counted(rows, 'row')}`;
  return { state: 'equal', text: `All members have the same rows: ${size}.` };
}
