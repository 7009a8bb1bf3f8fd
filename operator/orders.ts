import { count, formatGtidSet } from '../common/gtid.ts';
import { OPERATOR_API } from '../common/operator-api.ts';
import type { Context } from './act/context.ts';
import { RequestError } from './api-error.ts';
import { checkNotHeld, discard, keep, type DataOrder } from './data-orders.ts';
import { servingPrimary } from './decide/roles.ts';
import { whyNotSwitchTo } from './decide/series.ts';
import type { Answer, Order } from './http.ts';
import type { ControlLoop } from './loop.ts';

/** A switchover that takes longer is given up, ms. */
const SWITCHOVER_MS = 30_000;
const LOOK_MS = 10;

/** What a person may ask for, by path. */
export const ordersOf = (context: Context, loop: ControlLoop): Readonly<Record<string, Order>> => ({
  [OPERATOR_API.pause]: () => pause(context, loop),
  [OPERATOR_API.resume]: () => resume(context, loop),
  [OPERATOR_API.switchover]: (body) => {
    const to = readText(body, 'to');
    checkNotHeld(loop, to);
    return switchover(context, loop, to);
  },
  [OPERATOR_API.keepData]: (body) => keep(context, loop, dataOrder(context, loop, body)),
  [OPERATOR_API.discardData]: (body) => discard(context, loop, dataOrder(context, loop, body)),
  [OPERATOR_API.failover]: (body) => failover(loop, readText(body, 'plan')),
});

const dataOrder = (context: Context, loop: ControlLoop, body: unknown): DataOrder => ({
  member: readText(body, 'member'),
  isConfirmed: readText(body, 'confirm') === 'yes',
  switchover: (to) => switchover(context, loop, to),
});

async function pause({ journal, platform }: Context, loop: ControlLoop): Promise<Answer> {
  await platform.recordPause(true);
  loop.nudge();
  journal.note(
    'OPERATOR_PAUSED',
    'An administrator paused the operator: no failover or repair runs until it is resumed',
  );
  return {
    text:
      'The operator is paused. It keeps monitoring, ' +
      'but runs no failover or repair until it is resumed.',
  };
}

async function resume({ journal, platform }: Context, loop: ControlLoop): Promise<Answer> {
  await platform.recordPause(false);
  loop.nudge();
  journal.note('OPERATOR_RESUMED', 'An administrator resumed the operator');
  return { text: 'The operator is resumed. Automatic failover and repair are enabled.' };
}

/** Without a plan's id: says what would be lost. With it: carries the plan out. */
async function failover(loop: ControlLoop, id: string | undefined): Promise<Answer> {
  const plan = id === undefined ? loop.planLoss() : await loop.acceptLoss(id);
  const { member, epoch, lost, away } = plan;
  const text = id === undefined ? plan.text : `${member} is the primary of epoch ${epoch}.`;
  return { text, plan: plan.id, member, lost: formatGtidSet(lost), lostCount: count(lost), away };
}

async function switchover(
  context: Context,
  loop: ControlLoop,
  to: string | undefined,
): Promise<Answer> {
  const primaryNow = (): string | undefined => servingPrimary(loop.observe().members)?.name;
  const before = primaryNow();
  checkSwitchover(context, loop, { to, before });
  if (to === before) return { text: `${before} is already the primary.` };
  checkSeries(loop, to);
  const withdraw = loop.requestSwitchover(to);
  const until = context.clock.now() + SWITCHOVER_MS;
  while (loop.isSwitchoverPending) {
    if (context.clock.now() > until) {
      withdraw();
      throw new RequestError(
        'SWITCHOVER_TIMEOUT',
        `The switchover timed out after ${SWITCHOVER_MS / 1000} s and was canceled: ` +
          `${loop.decided?.reason ?? ''}.`,
      );
    }
    await context.clock.sleep(LOOK_MS);
  }
  const after = primaryNow();
  if (after === before) {
    throw new RequestError(
      'SWITCHOVER_FAILED',
      `${before} is still the primary: the replicas did not receive all its transactions ` +
        'in time. See npx holdfast status.',
    );
  }
  if (to !== undefined && after !== to) {
    throw new RequestError(
      'SWITCHOVER_FAILED',
      `${after ?? 'No member'} is now the primary instead of ${to}. Try again.`,
    );
  }
  return { text: `${after ?? 'No member'} is now the primary (previously ${before}).` };
}

/**
 * @throws Error when a switchover could not be done now: one that waits would come when
 * nobody expects it any more
 */
function checkSwitchover(
  { platform, locks }: Context,
  loop: ControlLoop,
  { to, before }: { to: string | undefined; before: string | undefined },
): void {
  const members = platform.members.map(({ name }) => name);
  if (to !== undefined && !members.includes(to)) {
    throw new RequestError(
      'UNKNOWN_MEMBER',
      `Unknown member ${to}. The members are ${members.join(', ')}.`,
    );
  }
  if (platform.paused()) {
    throw new RequestError(
      'OPERATOR_PAUSED',
      'The operator is paused: resume it first (npx holdfast resume; on Kubernetes ' +
        'with --target kubernetes).',
    );
  }
  if (!locks.leads) {
    throw new RequestError(
      'OPERATOR_STANDBY',
      'This operator is on standby. Send the request to the active operator.',
    );
  }
  if (before === undefined) {
    throw new RequestError(
      'NO_PRIMARY',
      'There is no primary to switch from: ' +
        `${loop.decided?.reason ?? 'the operator has just started'}.`,
    );
  }
}

/** @throws RequestError when the MySQL series of the members rule the switchover out */
function checkSeries(loop: ControlLoop, to: string | undefined): void {
  const { members } = loop.observe();
  const primary = servingPrimary(members);
  if (primary === undefined) return;
  const reasons = members
    .filter(({ name }) => name !== primary.name && name === (to ?? name))
    .map((member) => whyNotSwitchTo(member, primary, members));
  if (reasons.includes(undefined)) return;
  throw new RequestError(
    'SWITCHOVER_FAILED',
    `Cannot switch over: ${reasons.join('; ')}. Finish the upgrade with npx holdfast upgrade-mysql.`,
  );
}

/** A text of the request's JSON; undefined when it is not there. */
function readText(body: unknown, key: string): string | undefined {
  if (typeof body !== 'object' || body === null) return undefined;
  const value = (body as Readonly<Record<string, unknown>>)[key];
  if (value === undefined || typeof value === 'string') return value;
  throw new RequestError('INVALID_ARGUMENT', `"${key}" must be a string.`);
}
