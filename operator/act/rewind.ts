import { abbreviateGtidSet, count } from '../../common/gtid/set.ts';
import { responding, type MemberObservation } from '../decide/observation.ts';
import { planRewind, successorOf, type RewindOrder } from '../decide/rewind.ts';
import { servingPrimary } from '../decide/roles.ts';
import { isHeld } from '../decide/unlogged.ts';
import { counted } from '../diagnose/text.ts';
import {
  AFTER_KILL_STATEMENT,
  KILL_STATEMENT,
  readRequests,
  sendOrder,
  type RewindRequest,
} from '../mysql/rewind-messages.ts';
import { controlOf, type Context } from './context.ts';
import { closeClients, tryReadOnly } from './demote.ts';

/**
 * How long to wait for mysqld to be killed. A pod polls for a kill request once a second, but pods
 * of earlier releases never do.
 */
const KILL_TIMEOUT_MS = 3000;

/**
 * Requests a SIGKILL of an old primary that has unacknowledged commits, so that they can be cut
 * from its binary log before it restarts (a rewind). A normal demotion would commit them.
 * @returns whether mysqld has exited
 */
export async function killIfHung(context: Context, member: string): Promise<boolean> {
  const members = context.watch.known();
  const status = members.find(({ name }) => name === member)?.status;
  if (status?.source !== true || status.superReadOnly || status.isGivenUp) return false;
  if (isHeld(status) || successorOf(members, member) === undefined) return false;
  const control = controlOf(context, member);
  const lock = context.locks.of(member);
  await context.followings.get(member);
  await lock.take();
  await closeClients(context, control);
  const isHung = async (): Promise<boolean> => (await control.status()).awaitsAcknowledgment;
  // A commit may not have reached its acknowledgment wait yet. Setting read-only waits for such
  // commits, so check again if that times out.
  if (!(await isHung()) && ((await tryReadOnly(control)) || !(await isHung()))) return false;
  context.journal.note(
    'REWIND_RESTART',
    `${member} is restarted to roll back commits that no replica has acknowledged`,
  );
  // Ignore errors: either mysqld was killed before it responded, or a demotion follows.
  await control.run(KILL_STATEMENT).catch(() => undefined);
  await lock.gone(KILL_TIMEOUT_MS);
  if (!lock.held) return true;
  await control.run(AFTER_KILL_STATEMENT);
  return false;
}

/** Tells crashed members where to truncate their binary logs. */
export class Rewinds {
  readonly #context: Context;
  #isPolling = false;
  #reportedId = '';

  constructor(context: Context) {
    this.#context = context;
  }

  /** Polls the primary for rewind requests in the background, if a member is down. */
  poll(members: readonly MemberObservation[]): void {
    if (this.#isPolling || responding(members).length === members.length) return;
    const primary = servingPrimary(members);
    if (primary === undefined) return;
    this.#isPolling = true;
    void this.#respond(primary.name)
      // Ignore errors, since the next poll retries. A crashed member that gets no response starts
      // without a rewind.
      .catch(() => undefined)
      .finally(() => (this.#isPolling = false));
  }

  async #respond(primary: string): Promise<void> {
    const control = controlOf(this.#context, primary);
    for (const request of await readRequests(control)) {
      const order = planRewind(await this.#refreshOthers(request.member), request);
      await sendOrder(control, request, order);
      if (request.id !== this.#reportedId) this.#report(request, order);
      this.#reportedId = request.id;
    }
  }

  #refreshOthers(member: string): Promise<readonly MemberObservation[]> {
    const refresh = async (one: MemberObservation): Promise<MemberObservation> =>
      one.name === member || one.status?.gap !== undefined
        ? one
        : { ...one, status: await controlOf(this.#context, one.name).status() };
    return Promise.all(this.#context.watch.known().map(refresh));
  }

  #report({ member, serverUuid }: RewindRequest, order: RewindOrder): void {
    const { journal } = this.#context;
    if (order.kind === 'refuse')
      journal.note('REWIND_SKIPPED', `${member} starts without a rewind: ${order.reason}`);
    if (order.kind !== 'cut') return;
    journal.note(
      'REWIND_STARTED',
      `Rewinding ${member}: it drops ${counted(count(order.dropped), 'unacknowledged transaction')}, ` +
        `saved in its directory binlogs-kept/rewound-${serverUuid} for a week: ` +
        abbreviateGtidSet(order.dropped),
    );
  }
}
