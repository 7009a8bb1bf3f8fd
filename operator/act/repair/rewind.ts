import { abbreviateGtidSet, count } from '../../../common/gtid/set.ts';
import { responding, type Contact, type MemberObservation } from '../../decide/observation.ts';
import { planRewind, successorOf, type RewindCommand } from '../../decide/repair/rewind.ts';
import { isHeld } from '../../decide/repair/unlogged.ts';
import { servingPrimary } from '../../decide/roles.ts';
import { counted } from '../../diagnose/text.ts';
import {
  AFTER_KILL_STATEMENT,
  KILL_STATEMENT,
  readRequests,
  sendCommand,
  type RewindRequest,
} from '../../mysql/rewind-messages.ts';
import { wasResetBetween } from '../../mysql/status/gap.ts';
import { controlOf, type Context } from '../context.ts';
import { closeClients, tryReadOnly } from '../demote.ts';

/**
 * How long the operator waits for mysqld to exit after requesting a SIGKILL. A MySQL pod checks for
 * such a request once a second.
 */
const KILL_TIMEOUT_MS = 3000;

/**
 * Requests a SIGKILL of an old primary that has unacknowledged commits. Those commits can then be
 * cut from the binary log before mysqld restarts (a rewind). A normal demotion would complete the
 * commits instead.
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
  // The first `isHung` call can miss a commit that is about to wait for a replica's acknowledgment.
  // Such a commit makes `tryReadOnly` time out, so call `isHung` again in that case.
  if (!(await isHung()) && ((await tryReadOnly(control)) || !(await isHung()))) return false;
  context.journal.note(
    'REWIND_RESTART',
    `${member} is restarted to roll back commits that no replica has acknowledged`,
  );
  // Ignore errors. If the kill worked, mysqld may have died before responding. If it did not work,
  // the member is demoted normally instead.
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

  /**
   * Responds to rewind requests in the background while any member is down. Before a crashed member
   * restarts, it asks the operator where to truncate its binary log. The member leaves that request
   * on the primary, so this method polls the primary.
   */
  poll(members: readonly MemberObservation[]): void {
    if (this.#isPolling || responding(members).length === members.length) return;
    const primary = servingPrimary(members);
    if (primary === undefined) return;
    this.#isPolling = true;
    void this.#respond(primary.name)
      // Ignore errors, since the next poll retries. If the operator never tells a crashed member
      // where to truncate its binary log, the member starts with the whole log.
      .catch(() => undefined)
      .finally(() => (this.#isPolling = false));
  }

  async #respond(primary: string): Promise<void> {
    const control = controlOf(this.#context, primary);
    for (const request of await readRequests(control)) {
      const command = planRewind(await this.#refreshOthers(request.member), request);
      await sendCommand(control, request, command);
      if (request.id !== this.#reportedId) this.#report(request, command);
      this.#reportedId = request.id;
    }
  }

  #refreshOthers(member: string): Promise<readonly MemberObservation[]> {
    const refresh = async (one: MemberObservation): Promise<MemberObservation> => {
      if (one.name === member || one.status?.gap !== undefined) return one;
      const status = await controlOf(this.#context, one.name).status();
      if (one.status !== undefined && wasResetBetween(one.status, status))
        throw new Error(`the GTID set of ${one.name} was reset`);
      // The member has just responded, even if its regular poll is late or was discarded after a
      // stall of the operator. Not counting it would refuse the rewind, which forces a re-seed.
      const contact: Contact = one.contact.kind === 'silent' ? { kind: 'answers' } : one.contact;
      return { ...one, status, contact };
    };
    return Promise.all(this.#context.watch.known().map(refresh));
  }

  #report({ member, serverUuid }: RewindRequest, command: RewindCommand): void {
    const { journal } = this.#context;
    if (command.kind === 'refuse')
      journal.note('REWIND_SKIPPED', `${member} starts without a rewind: ${command.reason}`);
    if (command.kind !== 'cut') return;
    journal.note(
      'REWIND_STARTED',
      `Rewinding ${member}: it drops ${counted(count(command.dropped), 'unacknowledged transaction')}, ` +
        `saved in its directory binlogs-kept/rewound-${serverUuid} for a week: ` +
        abbreviateGtidSet(command.dropped),
    );
  }
}
