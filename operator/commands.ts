import { OPERATOR_API } from '../common/deployment/operator-api.ts';
import { RequestError } from '../common/errors/api-error.ts';
import { count, formatGtidSet } from '../common/gtid/set.ts';
import { parseEndpoints, type Endpoint } from '../common/mysql/members.ts';
import type { JsonResponse, CommandHandler } from '../common/system/status-server.ts';
import type { Context } from './act/context.ts';
import { finishPending, verify, type Comparing } from './compare/commands.ts';
import { checkNotHeld, discard, keep, type DataCommand } from './data-commands.ts';
import type { ControlLoop } from './loop.ts';
import { invite, promoteSite, rejoinSite, remove, switchSites, move } from './site/commands.ts';
import { runSwitchover, switchover } from './switchover.ts';

/**
 * The handlers of the administrator's commands, keyed by HTTP path.
 * @param comparing absent in the simulation, whose members have no rows
 */
export const commandsOf = (
  context: Context,
  loop: ControlLoop,
  comparing?: Comparing,
): Readonly<Record<string, CommandHandler>> => ({
  [OPERATOR_API.pause]: () => pause(context, loop),
  [OPERATOR_API.resume]: () => resume(context, loop),
  [OPERATOR_API.switchover]: async (body) => {
    const to = readText(body, 'to');
    const force = readText(body, 'force') === 'yes';
    if (!force && comparing !== undefined) await finishPending(comparing, to);
    return runSwitchover(context, loop, { to, force, check: () => checkNotHeld(loop, to) });
  },
  ...(comparing && {
    [OPERATOR_API.verify]: (body: unknown) =>
      verify(comparing, Number(readText(body, 'since')) || Date.now()),
  }),
  [OPERATOR_API.keepData]: (body) => keep(context, loop, dataCommand(context, loop, body)),
  [OPERATOR_API.discardData]: (body) => discard(context, loop, dataCommand(context, loop, body)),
  [OPERATOR_API.failover]: (body) => failover(loop, readText(body, 'plan')),
  [OPERATOR_API.inviteSite]: (body) => invite(context, loop, addressIn(body)),
  [OPERATOR_API.moveSite]: (body) => move(context, addressIn(body)),
  [OPERATOR_API.removeSite]: () => remove(context, loop),
  [OPERATOR_API.switchSite]: () => switchSites(context, loop),
  [OPERATOR_API.promoteSite]: (body) => promoteSite(context, loop, isConfirmed(body)),
  [OPERATOR_API.rejoinSite]: (body) => rejoinSite(context, loop, isConfirmed(body)),
});

function addressIn(body: unknown): Endpoint {
  const [address] = parseEndpoints(readText(body, 'address') ?? '');
  if (address === undefined) throw new RequestError('INVALID_ARGUMENT', '"address" is missing.');
  return address;
}

const isConfirmed = (body: unknown): boolean => readText(body, 'confirm') === 'yes';

const dataCommand = (context: Context, loop: ControlLoop, body: unknown): DataCommand => ({
  member: readText(body, 'member'),
  isConfirmed: isConfirmed(body),
  switchover: (to) => switchover(context, loop, to),
});

async function pause({ journal, platform }: Context, loop: ControlLoop): Promise<JsonResponse> {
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

async function resume({ journal, platform }: Context, loop: ControlLoop): Promise<JsonResponse> {
  await platform.recordPause(false);
  loop.nudge();
  journal.note('OPERATOR_RESUMED', 'An administrator resumed the operator');
  return { text: 'The operator is resumed. Automatic failover and repair are enabled.' };
}

/** Without a plan ID, describes what a forced failover would lose. With one, runs that plan. */
async function failover(loop: ControlLoop, id: string | undefined): Promise<JsonResponse> {
  const plan = id === undefined ? loop.planLoss() : await loop.acceptLoss(id);
  const { member, epoch, lost, away } = plan;
  const text = id === undefined ? plan.text : `${member} is the primary of epoch ${epoch}.`;
  return { text, plan: plan.id, member, lost: formatGtidSet(lost), lostCount: count(lost), away };
}

/** Reads a string field of the request's JSON body; undefined if it is absent. */
function readText(body: unknown, key: string): string | undefined {
  if (typeof body !== 'object' || body === null) return undefined;
  const value = (body as Readonly<Record<string, unknown>>)[key];
  if (value === undefined || typeof value === 'string') return value;
  throw new RequestError('INVALID_ARGUMENT', `"${key}" must be a string.`);
}
