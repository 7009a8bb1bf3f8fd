import { NO_TIMEOUT_MS } from '../../common/async/no-timeout.ts';
import {
  OPERATOR_API,
  type FailoverOffer,
  type OperatorResponse,
  type OperatorCommand,
} from '../../common/deployment/operator-api.ts';
import { withShard, withTarget } from '../../common/errors/hints.ts';
import { Problem } from '../../common/errors/problem.ts';
import { COMPARISON_REFUSAL } from '../../common/mysql/switchover.ts';
import { EXIT, print, UsageError, type Where } from '../../common/terminal/command.ts';
import { isConfirmed } from '../../common/terminal/confirm.ts';
import { printableLines } from '../../common/terminal/printable.ts';
import { plainProgress } from '../../common/terminal/progress.ts';
import { requireAllMembers } from '../../platform/maintenance/pause/refusal.ts';
import { switchoverCommand } from '../../platform/maintenance/switchover.ts';
import { healthProblems } from '../../platform/status/health.ts';
import { statusLines } from '../../platform/status/status-lines.ts';
import { stackAt } from './running-stack.ts';

/* Commands that operate on a running stack, locally or on Kubernetes. */

const EVENTS_SHOWN = 10;
/**
 * Timeout for quick operator commands such as pause. On Kubernetes, each one starts a process in a
 * pod, which takes seconds on a busy node.
 */
const PAUSE_MS = 30_000;
/** Timeout for the operator to compute the data loss of a failover, which polls every member. */
const PLAN_MS = 15_000;
/** Timeout for a forced failover. Members may have a large backlog of transactions to apply. */
const FAILOVER_MS = 120_000;

/** `holdfast status`: prints the processes, replication state and recent events. */
export async function status(where: Where & { readonly json?: boolean }): Promise<number> {
  const found = await (await stackAt(where)).status();
  if (where.json === true) {
    const problems = healthProblems(found);
    print(JSON.stringify({ healthy: problems.length === 0, problems, ...found }, undefined, 2));
  } else {
    const { shards: _all, ...own } = found;
    const shown = where.shard === undefined ? found : own;
    const lines = statusLines(shown, { events: EVENTS_SHOWN, members: 'shown' });
    const which = where.shard === undefined ? '' : `shard ${where.shard}  `;
    print(which + withTarget(lines.join('\n'), where));
  }
  return EXIT.ok;
}

/** `holdfast logs`: prints a process's log. */
export const logs = async (
  where: Where & { readonly follow?: boolean; readonly since?: number },
  name?: string,
): Promise<number> => await (await stackAt(where)).logs(name, where);

/**
 * `holdfast mysql`: runs the `mysql` client.
 * @throws UsageError for a positional argument, such as a member name, because the client would
 * treat the argument as a database name
 */
export async function mysql(where: Where, options: readonly string[]): Promise<number> {
  const [first = '-'] = options;
  if (/^mysql-\d+$/.test(first))
    throw new UsageError(
      `Unexpected argument ${JSON.stringify(first)}. holdfast mysql always connects to ` +
        "the primary, and accepts a database and options of the mysql client, such as shop -e 'SELECT 1'.",
    );
  return await (await stackAt(where)).mysql(options);
}

/**
 * Prints an operator response with control characters escaped, because the text can contain table
 * and account names that users chose.
 */
const show = ({ shard }: Where, { text }: { readonly text: string }): void =>
  print(printableLines(withShard(text, shard)));

export async function sendToOperator(where: Where, request: OperatorCommand): Promise<number> {
  show(where, await (await stackAt(where)).sendToOperator(request));
  return EXIT.ok;
}

/** `holdfast switchover`: has the operator promote a replica, once rebuilt tables are compared. */
export async function switchover(
  where: Where & { readonly force?: boolean },
  member?: string,
): Promise<number> {
  if (member !== undefined) {
    // A switchover must not depend on the status, which needs more than the operator.
    const { processes = [] } = (await (await stackAt(where)).status().catch(() => undefined)) ?? {};
    requireAllMembers(
      `switch over to ${member}`,
      processes.filter(({ name }) => name === member),
    );
  }
  const progress = plainProgress((line) => process.stderr.write(`${line}\n`));
  for (;;) {
    try {
      return await sendToOperator(where, switchoverCommand(member, where.force));
    } catch (error) {
      const [, left] = (error as Error).message.split(`${COMPARISON_REFUSAL}: `);
      if (left === undefined) throw error;
      progress.busy('comparing rebuilt tables first', left);
    }
  }
}

/** `holdfast pause`: suspends automatic failover and repair, or takes a member out. */
export const pause = async (where: Where, member?: string): Promise<number> =>
  member === undefined
    ? sendToOperator(where, { path: OPERATOR_API.pause, timeoutMs: PAUSE_MS })
    : (await import('./pause-member.ts')).pauseMember(where, member);

/** `holdfast resume`: resumes automatic failover and repair, a member, or the scheduled events. */
export async function resume(
  where: Where & { readonly events?: boolean },
  member?: string,
): Promise<number> {
  if (where.events === true) {
    if (member !== undefined)
      throw new UsageError(`--events applies to the whole cluster. Omit it, or omit ${member}.`);
    return (await import('../restore/release-events.ts')).releaseEvents(where);
  }
  if (member !== undefined) return (await import('./pause-member.ts')).resumeMember(where, member);
  return sendToOperator(where, { path: OPERATOR_API.resume, timeoutMs: PAUSE_MS });
}

/** `holdfast kill`: kills a MySQL session on a member. */
export const kill = (where: Where, member: string, session: number): Promise<number> =>
  sendToOperator(where, {
    path: OPERATOR_API.kill,
    body: { member, session },
    timeoutMs: PAUSE_MS,
  });

/**
 * `holdfast failover --accept-loss`: shows which transactions would be lost, and forces the
 * failover after confirmation.
 */
export async function failover(where: Where & { readonly yes?: boolean }): Promise<number> {
  const stack = await stackAt(where);
  const { text, plan, lostCount, away } = offerIn(
    await stack.sendToOperator({ path: OPERATOR_API.failover, timeoutMs: PLAN_MS }),
  );
  show(where, { text });
  const consequence =
    lostCount === 0 && away.length === 0
      ? 'This promotes another member to primary.'
      : 'Any lost transactions are lost permanently.';
  if (where.yes !== true && !(await isConfirmed(consequence))) {
    print('Canceled. Nothing was changed.');
    return EXIT.failed;
  }
  const request = { path: OPERATOR_API.failover, body: { plan }, timeoutMs: FAILOVER_MS };
  show(where, await stack.sendToOperator(request));
  return EXIT.ok;
}

/**
 * Builds the handler of a command such as `data keep`, which previews its effect, prompts for
 * confirmation, and then runs.
 */
export const afterConfirmation =
  (path: string) =>
  async (where: Where & { readonly yes?: boolean }, member?: string): Promise<number> => {
    const stack = await stackAt(where);
    show(where, await stack.sendToOperator({ path, body: { member }, timeoutMs: PAUSE_MS }));
    if (where.yes !== true && !(await isConfirmed('This cannot be undone.'))) {
      print('Canceled. Nothing was changed.');
      return EXIT.failed;
    }
    // Converting tables to InnoDB takes as long as copying them.
    const body = { member, confirm: 'yes' };
    show(where, await stack.sendToOperator({ path, body, timeoutMs: NO_TIMEOUT_MS }));
    return EXIT.ok;
  };

/** `holdfast data keep`: copies data that a member wrote without binary logging to all members. */
export const keepData = afterConfirmation(OPERATOR_API.keepData);

/**
 * `holdfast data discard`: drops data that a member wrote without binary logging, by re-seeding the
 * member from the primary.
 */
export const discardData = afterConfirmation(OPERATOR_API.discardData);

/**
 * Checks that the operator's response lists the transactions that a forced failover would lose. The
 * user must see that list before confirming the failover.
 */
function offerIn(response: OperatorResponse): FailoverOffer {
  const { plan, lost, lostCount, away } = response;
  const isWhole =
    typeof plan === 'string' &&
    typeof lost === 'string' &&
    typeof lostCount === 'number' &&
    Array.isArray(away);
  if (isWhole) return response as OperatorResponse & FailoverOffer;
  throw new Problem(
    'The failover was not started: the operator did not report which transactions would ' +
      'be lost. Check npx holdfast logs operator, and that the operator runs the same ' +
      'version as this command.',
    { code: 'UNSUPPORTED_VERSION' },
  );
}
