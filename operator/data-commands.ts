import { RequestError } from '../common/errors/api-error.ts';
import type { JsonResponse } from '../common/system/status-server.ts';
import type { Context } from './act/context.ts';
import {
  adoptData,
  checkNoUnloggedSession,
  discardData,
  keepData,
} from './act/repair/resolve-hold.ts';
import { remedyFor } from './decide/findings.ts';
import { responding, type ReachableMember } from './decide/observation.ts';
import { isHeld } from './decide/repair/unlogged.ts';
import { lastPrimary, servingPrimary } from './decide/roles.ts';
import type { ControlLoop } from './loop.ts';

/**
 * An administrator's command to keep or discard a member's unlogged data (data that is in no binary
 * log).
 */
export interface DataCommand {
  readonly member: string | undefined;
  /** If false, the command is a dry run that only describes what it would do. */
  readonly isConfirmed: boolean;
  /** Switches over to the named member, or to any replica if `to` is undefined. */
  readonly switchover: (to: string | undefined) => Promise<unknown>;
}

const PROGRESS = 'Follow the progress with npx holdfast status.';

/** Implements `holdfast data keep`, which copies one member's data to all members. */
export async function keep(
  context: Context,
  loop: ControlLoop,
  command: DataCommand,
): Promise<JsonResponse> {
  const { name, status } = await memberFor(context, command);
  const { members } = loop.observe();
  const others = responding(members).filter((member) => member.name !== name);
  if (others.length < members.length - 1) {
    throw new RequestError(
      'MEMBER_UNREACHABLE',
      'Cannot copy the data to all members: some are unreachable. Start them, then try again.',
    );
  }
  const isHistoryLost = status.isGivenUp && lastPrimary(members)?.name === name;
  if (status.isMarkedErrant || (status.isGivenUp && !isHistoryLost)) {
    throw new RequestError(
      'HISTORY_DIVERGED',
      `${name} cannot become the primary: its history differs from the primary's. ` +
        `${remedyFor(name, { isMarkedErrant: true })}.`,
    );
  }
  await checkNoUnloggedSession(context, name);
  if (!command.isConfirmed) return { text: describeKeep(name, others) };
  context.journal.warn(
    'DATA_KEEP_REQUESTED',
    `An administrator chose to copy the data of ${name} to all members`,
  );
  if (isHistoryLost) await adoptData(context, name);
  else {
    if (lastPrimary(members)?.name !== name) await command.switchover(name);
    await keepData(context, name);
  }
  await resume(context, loop);
  return { text: `The data of ${name} is being copied to all members. ${PROGRESS}` };
}

function describeKeep(name: string, others: readonly ReachableMember[]): string {
  const losses = others
    .filter(({ status }) => isHeld(status))
    .map(
      (member) =>
        ` This discards data that exists only on ${member.name}: ${member.status.mark.cause}.`,
    );
  return (
    `${name} will be the primary, with all its tables converted to InnoDB. ` +
    `${others.map((member) => member.name).join(' and ')} will be re-seeded from it, one at a ` +
    `time.${losses.join('')}`
  );
}

/**
 * Implements `holdfast data discard`, which re-seeds a member even though it may have data that is
 * in no binary log.
 */
export async function discard(
  context: Context,
  loop: ControlLoop,
  command: DataCommand,
): Promise<JsonResponse> {
  const { name, status } = await memberFor(context, command);
  const { members } = loop.observe();
  const isPrimary = lastPrimary(members)?.name === name;
  if (!command.isConfirmed) {
    const first = isPrimary ? 'Another member will become the primary. ' : '';
    const cause = isHeld(status) ? `: ${status.mark.cause}` : '';
    const isKeeping =
      isPrimary &&
      responding(members).some((other) => other.status.mark.generation !== status.mark.generation);
    const kept = isKeeping
      ? ' An earlier "data keep" has not finished: its data may be lost too.'
      : '';
    return {
      text:
        `${first}${name} will be re-seeded. ` +
        `This discards any data that exists only on this member${cause}.${kept}`,
    };
  }
  context.journal.warn(
    'DATA_DISCARD_REQUESTED',
    `An administrator chose to discard the data of ${name}`,
  );
  if (isPrimary) await command.switchover(undefined);
  await discardData(context, name);
  await resume(context, loop);
  return { text: `${name} will be re-seeded as soon as that is safe. ${PROGRESS}` };
}

/** Immediately retries the repairs that were waiting for the administrator's decision. */
async function resume({ watch }: Context, loop: ControlLoop): Promise<void> {
  await watch.refresh();
  loop.repairs.retryNow();
  loop.nudge();
}

async function memberFor(
  { watch, locks, platform }: Context,
  { member }: DataCommand,
): Promise<ReachableMember> {
  const names = platform.members.map(({ name }) => name);
  if (member === undefined || !names.includes(member)) {
    throw new RequestError('UNKNOWN_MEMBER', `"member" must be one of ${names.join(', ')}.`);
  }
  if (platform.paused())
    throw new RequestError(
      'OPERATOR_PAUSED',
      'The operator is paused: run npx holdfast resume first.',
    );
  if (!locks.leads)
    throw new RequestError(
      'OPERATOR_STANDBY',
      'This operator is on standby. Send the request to the active operator.',
    );
  await watch.refresh();
  const found = responding(watch.known()).find(({ name }) => name === member);
  if (found === undefined)
    throw new RequestError(
      'MEMBER_UNREACHABLE',
      `${member} is unreachable. Start it, then try again.`,
    );
  return found;
}

/**
 * Refuses a switchover if the primary or its successor may have data that is in no binary log,
 * since clients would then see different data.
 * @throws RequestError
 */
export function checkNotHeld(loop: ControlLoop, to: string | undefined): void {
  const { members } = loop.observe();
  const from = servingPrimary(members)?.name;
  const target = responding(members).find(({ name }) => name === to && name !== from);
  if (target !== undefined && ['discard', 'differs'].includes(target.status.mark.state)) {
    throw new RequestError(
      'RESEED_PENDING',
      `${target.name} is waiting to be re-seeded. Try again afterward.`,
    );
  }
  const held = responding(members).find(
    ({ name, status }) => (name === from || name === to) && isHeld(status),
  );
  if (held === undefined || from === to) return;
  const { state, cause } = held.status.mark;
  if (state === 'keep')
    throw new RequestError(
      'RESEED_PENDING',
      'Data is being copied to all members. Try again afterward.',
    );
  throw new RequestError(
    'UNLOGGED_DATA',
    `${held.name} may have data that the other members lack: ${cause}. ` +
      `${remedyFor(held.name, held.status)}.`,
  );
}
