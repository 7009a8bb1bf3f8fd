import {
  OPERATOR_API,
  type FailoverOffer,
  type OperatorResponse,
  type Order,
} from '../../common/deployment/operator-api.ts';
import { withShard } from '../../common/errors/hints.ts';
import { Problem } from '../../common/errors/problem.ts';
import { EXIT, print, UsageError, type Where } from '../../common/terminal/command.ts';
import { isConfirmed } from '../../common/terminal/confirm.ts';
import { printableLines } from '../../common/terminal/printable.ts';
import { switchoverOrder } from '../../maintenance/switchover.ts';
import { statusLines } from '../../platform/status/status-lines.ts';
import { stackAt } from './running-stack.ts';

/* What is done to a running stack, here or on Kubernetes. */

const EVENTS_SHOWN = 10;
/** On Kubernetes a program is started in a pod for it, which takes seconds on a busy node. */
const PAUSE_MS = 30_000;
/** For the operator to say what would be lost: it asks every member anew. */
const PLAN_MS = 15_000;
/** For the failover: members may have much left to apply. */
const FAILOVER_MS = 120_000;
/** For a switchover and the conversion of tables to InnoDB. */
const DATA_MS = 3_600_000;

/** `holdfast status`. */
export async function status(where: Where & { readonly json?: boolean }): Promise<number> {
  const found = await (await stackAt(where)).status();
  if (where.json === true) print(JSON.stringify(found, undefined, 2));
  else {
    const { shards: _all, ...own } = found;
    const shown = where.shard === undefined ? found : own;
    const lines = statusLines(shown, { events: EVENTS_SHOWN, members: 'shown' });
    const which = where.shard === undefined ? '' : `shard ${where.shard}  `;
    print(which + withShard(lines.join('\n'), where.shard));
  }
  return EXIT.ok;
}

/** `holdfast logs`. */
export const logs = async (
  where: Where & { readonly follow?: boolean },
  name?: string,
): Promise<number> => await (await stackAt(where)).logs(name, where);

/**
 * `holdfast mysql`.
 * @throws UsageError for a word alone, such as a member's name: the client would take it for a
 *   database
 */
export async function mysql(where: Where, options: readonly string[]): Promise<number> {
  const [first = '-'] = options;
  if (!first.startsWith('-'))
    throw new UsageError(
      `Unexpected argument ${JSON.stringify(first)}. holdfast mysql always connects to ` +
        "the primary, and accepts only options of the mysql client, such as -e 'SELECT 1'.",
    );
  return await (await stackAt(where)).mysql(options);
}

/** The operator's responses can contain the names of users' tables and accounts. */
const show = ({ shard }: Where, { text }: { readonly text: string }): void =>
  print(printableLines(withShard(text, shard)));

async function tellOperator(where: Where, order: Order): Promise<number> {
  show(where, await (await stackAt(where)).tellOperator(order));
  return EXIT.ok;
}

/** `holdfast switchover`. */
export const switchover = (where: Where, member?: string): Promise<number> =>
  tellOperator(where, switchoverOrder(member));

/** `holdfast pause`. */
export const pause = (where: Where): Promise<number> =>
  tellOperator(where, { path: OPERATOR_API.pause, timeoutMs: PAUSE_MS });

/** `holdfast resume`. */
export const resume = (where: Where): Promise<number> =>
  tellOperator(where, { path: OPERATOR_API.resume, timeoutMs: PAUSE_MS });

/** `holdfast kill`. */
export const kill = (where: Where, member: string, session: number): Promise<number> =>
  tellOperator(where, { path: OPERATOR_API.kill, body: { member, session }, timeoutMs: PAUSE_MS });

/** `holdfast failover --accept-loss`. */
export async function failover(where: Where & { readonly yes?: boolean }): Promise<number> {
  const stack = await stackAt(where);
  const { text, plan, lostCount, away } = offerIn(
    await stack.tellOperator({ path: OPERATOR_API.failover, timeoutMs: PLAN_MS }),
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
  const order = { path: OPERATOR_API.failover, body: { plan }, timeoutMs: FAILOVER_MS };
  show(where, await stack.tellOperator(order));
  return EXIT.ok;
}

/** Shows what a decision about unlogged data would do, then asks. */
const decideOnData =
  (path: string) =>
  async (where: Where & { readonly yes?: boolean }, member?: string): Promise<number> => {
    const stack = await stackAt(where);
    show(where, await stack.tellOperator({ path, body: { member }, timeoutMs: PAUSE_MS }));
    if (where.yes !== true && !(await isConfirmed('This cannot be undone.'))) {
      print('Canceled. Nothing was changed.');
      return EXIT.failed;
    }
    const body = { member, confirm: 'yes' };
    show(where, await stack.tellOperator({ path, body, timeoutMs: DATA_MS }));
    return EXIT.ok;
  };

/** `holdfast data keep`. */
export const keepData = decideOnData(OPERATOR_API.keepData);

/** `holdfast data discard`. */
export const discardData = decideOnData(OPERATOR_API.discardData);

/** A person can accept a loss only after reading what would be lost. */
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
