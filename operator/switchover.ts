import { RequestError } from '../common/errors/api-error.ts';
import { LONG_WRITER_REFUSAL } from '../common/mysql/switchover.ts';
import type { JsonResponse } from '../common/system/status-server.ts';
import type { Context } from './act/context.ts';
import { whyNotSwitchTo } from './decide/failover/series.ts';
import { isDispensable, whyAwaitWriters } from './decide/failover/switchover.ts';
import { lastPrimary, servingPrimary } from './decide/roles.ts';
import { command } from './diagnose/text.ts';
import type { ControlLoop } from './loop.ts';

const TIMEOUT_MS = 30_000;
/** How long a switchover waits for long writers before it is refused, ms. */
const WRITERS_MS = 5000;
const POLL_MS = 10;
/**
 * The maximum number of switchover attempts. A retry is needed if the requested member responds
 * late, and another member is promoted instead. The number is low because each attempt pauses
 * writes.
 */
const ATTEMPTS = 2;

const primaryOf = (loop: ControlLoop): string | undefined =>
  servingPrimary(loop.observe().members)?.name;

/** Like {@link primaryOf}, but first polls a primary whose last response was late. */
async function confirmedPrimary(
  watch: Context['watch'],
  loop: ControlLoop,
): Promise<string | undefined> {
  const last = lastPrimary(loop.observe().members);
  if (last?.contact.kind === 'silent') await watch.refresh([last.name]);
  return primaryOf(loop);
}

/**
 * Requests a switchover to the member `to`, or to any member if `to` is undefined. Waits until the
 * new primary accepts writes.
 * @param check called before each attempt, and may throw to refuse the switchover
 */
export const switchover = (
  context: Context,
  loop: ControlLoop,
  to: string | undefined,
  check?: () => void,
): Promise<JsonResponse> => runSwitchover(context, loop, { to, check, force: false });

interface SwitchoverOptions {
  readonly to?: string | undefined;
  readonly check?: (() => void) | undefined;
  /** Interrupts long writers instead of waiting for them. */
  readonly force: boolean;
}

/** Like {@link switchover}, with all options. */
export async function runSwitchover(
  context: Context,
  loop: ControlLoop,
  { to, check, force }: SwitchoverOptions,
): Promise<JsonResponse> {
  const deadline = context.clock.now() + TIMEOUT_MS;
  const before = await confirmedPrimary(context.watch, loop);
  let after = before;
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    check?.();
    checkSwitchover(context, loop, { to, before });
    if (to === before) return { text: `${before} is already the primary.` };
    checkSeries(loop, to);
    after = await changePrimary(context, loop, { to, force, deadline });
    if (to === undefined ? after !== before : after === to)
      return { text: `${after} is now the primary (previously ${before}).` };
  }
  throw new RequestError(
    'SWITCHOVER_FAILED',
    after === before
      ? `${before} is still the primary: the replicas did not receive all its transactions ` +
          'in time, or a long writer began. See npx holdfast status.'
      : `${after} is now the primary instead of ${to}. Try again.`,
  );
}

/**
 * Requests one switchover, and waits until a primary accepts writes. Waiting only until the control
 * loop has handled the request is not enough: the members' polled status may be stale, or the
 * operator may still have to finish a switchover that failed midway.
 * @returns the member that accepts writes afterward
 */
async function changePrimary(
  { clock, watch }: Context,
  loop: ControlLoop,
  { to, force, deadline }: { to: string | undefined; force: boolean; deadline: number },
): Promise<string> {
  const withdraw = loop.requestSwitchover(to, force);
  let reason = 'the primary responds slowly';
  try {
    while (clock.now() <= deadline) {
      await clock.sleep(POLL_MS);
      checkWriters(loop);
      // One late poll must not hide what the switchover has been waiting for.
      if (loop.decided?.situation !== 'suspected') reason = loop.decided?.reason ?? reason;
      const primary = primaryOf(loop);
      const isHandled = !loop.isSwitchoverPending || (primary === to && !loop.isChangePending);
      if (primary === undefined || !isHandled) continue;
      // Poll again to confirm that the primary accepts writes. After a failed switchover, its
      // cached status may date from before its clients were disconnected.
      await watch.refresh([primary]);
      if (primaryOf(loop) === primary) return primary;
    }
  } finally {
    withdraw();
  }
  throw new RequestError(
    'SWITCHOVER_TIMEOUT',
    `The switchover timed out after ${TIMEOUT_MS / 1000} s and was canceled: ` +
      `${reason}. ${(await confirmedPrimary(watch, loop)) ?? 'No member'} is the primary.`,
  );
}

/**
 * Refuses a switchover that has waited long enough for a long writer.
 * @throws RequestError
 */
export function checkWriters(loop: ControlLoop): void {
  const observation = loop.observe();
  const { members, writers } = observation;
  const [writer] = writers?.long ?? [];
  const primary = servingPrimary(members)?.name;
  if (loop.isChanging || primary === undefined || writer === undefined) return;
  const reason = whyAwaitWriters(observation, primary);
  if (reason === undefined || (writers?.waitedMs ?? 0) < WRITERS_MS) return;
  const otherwise = isDispensable(members, primary)
    ? `, or interrupt it: ${command('switchover --force')}`
    : `. --force needs two working replicas, because ${primary} cannot acknowledge commits during a rollback`;
  throw new RequestError(
    'LONG_WRITER',
    `${LONG_WRITER_REFUSAL}, after ${WRITERS_MS / 1000} s of ${reason}. ` +
      `Try again when that session has finished` +
      `${writer.activity === 'committing' ? '' : otherwise}.`,
  );
}

/**
 * Refuses a switchover that cannot run now. The request is not queued, because a delayed switchover
 * could surprise the administrator.
 * @throws RequestError
 */
function checkSwitchover(
  context: Context,
  loop: ControlLoop,
  { to, before }: { to: string | undefined; before: string | undefined },
): void {
  const members = context.platform.members.map(({ name }) => name);
  if (to !== undefined && !members.includes(to)) {
    throw new RequestError(
      'UNKNOWN_MEMBER',
      `Unknown member ${to}. The members are ${members.join(', ')}.`,
    );
  }
  checkActive(context);
  if (before === undefined) {
    throw new RequestError(
      'NO_PRIMARY',
      'There is no primary to switch from: ' +
        `${loop.decided?.reason ?? 'the operator has just started'}.`,
    );
  }
}

/** @throws RequestError unless this operator may act */
export function checkActive({ platform, locks }: Context): void {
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
}

/**
 * Refuses a switchover to a member that runs an older MySQL release series than the primary, or
 * that is the only member on a newer series.
 * @throws RequestError
 */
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
