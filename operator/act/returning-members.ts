import { hasHungDisk } from '../decide/failover/disk.ts';
import { responding, type ReachableMember } from '../decide/observation.ts';
import { isClosed, needsDemotion } from '../decide/roles.ts';
import { controlOf, type Context } from './context.ts';
import { demote } from './demote.ts';
import { fenceMember } from './fence.ts';

/**
 * Adds members that become reachable again to an election in progress, while the election waits for
 * replicas to apply their relay logs. A returning old primary can shorten that wait, because it has
 * already applied those transactions.
 * Each returning member is first fenced, and durably records the new epoch. Fencing more members
 * than a quorum is always safe.
 */
export class ReturningMembers {
  readonly #context: Context;
  readonly #epoch: number;
  readonly #begun = new Set<string>();
  readonly #fenced: ReachableMember[] = [];
  /** Members that did not respond when the election began, and were not demoted since. */
  readonly #away: Set<string>;

  /**
   * Notes which members are unreachable as the election begins.
   * @param epoch the new epoch, which the already fenced members have durably recorded
   */
  constructor(context: Context, epoch: number) {
    this.#context = context;
    this.#epoch = epoch;
    const away = context.watch.known().filter(({ contact }) => contact.kind !== 'answers');
    this.#away = new Set(away.map(({ name }) => name));
  }

  /**
   * Starts demoting any old primary that responds again without having restarted, for example after
   * a freeze. Once demoted, that member can join the election.
   */
  closeThawed(): void {
    const context = this.#context;
    for (const { name, status } of responding(context.watch.known())) {
      if (!needsDemotion(status) || !this.#away.delete(name)) continue;
      void context.locks
        .of(name)
        .take()
        .then(() => demote(context, name))
        .catch(() => this.#away.add(name));
    }
  }

  /**
   * Starts fencing, in the background, the members that have just come back.
   * @param members the members that are already in the election
   * @returns the members whose fencing has finished since the last call
   */
  fenceReturning(members: readonly ReachableMember[]): readonly ReachableMember[] {
    const isNew = ({ name }: ReachableMember): boolean =>
      !this.#begun.has(name) && members.every((member) => member.name !== name);
    for (const member of responding(this.#context.watch.known())) {
      if (!isClosed(member) || !isNew(member) || hasHungDisk(member)) continue;
      this.#begun.add(member.name);
      const mayTryAgain = (): boolean => this.#begun.delete(member.name);
      void this.#fence(member).then((fenced) => this.#fenced.push(fenced), mayTryAgain);
    }
    return this.#fenced.splice(0);
  }

  async #fence(seen: ReachableMember): Promise<ReachableMember> {
    const { name } = seen;
    await this.#context.locks.of(name).take();
    const member = { ...seen, status: await controlOf(this.#context, name).status() };
    const known = Math.max(member.status.row?.epoch ?? 0, member.status.promise?.epoch ?? 0);
    if (!isClosed(member) || known >= this.#epoch) {
      throw new Error(`${name} accepts clients again, or has already recorded epoch ${known}`);
    }
    return fenceMember(this.#context, member, this.#epoch);
  }
}
