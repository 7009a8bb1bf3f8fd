import { acknowledgments, quorum } from '../../common/mysql/members.ts';
import { FENCED_HOST } from '../../common/names.ts';
import { N } from './environment/network.ts';
import type { ModelMember, SimulatedSystem, HungCommit, Checks } from './model.ts';
import { lateWrite, promisedBy } from './mysql/disk.ts';
import { type Row, type Transaction, copies, countOf, describe } from './mysql/transaction.ts';
import { Violation, type Rule } from './violation.ts';

/** The number of members that must have each acknowledged transaction. */
const COPIES = 1 + acknowledgments(N);
/** The maximum time that an acknowledgment is in flight. */
const ON_THE_WAY_MS = 200;
/**
 * The maximum time in a failover from fencing the members until the new primary records its epoch.
 */
const ROW_MS = 1000;

const has = ({ disk }: ModelMember, transaction: Transaction): boolean =>
  disk.content.has(transaction) || disk.log.includes(transaction);

/**
 * Counts the members that have a transaction on disk. With `mysql.durability: received`, every
 * member that has received the transaction counts too.
 * @param except a bitmask of members to leave out
 */
const promisedCopies = ({ holders, receivers }: Transaction, except = 0): number =>
  countOf((holders | receivers) & ~except);

export class SafetyChecks implements Checks {
  readonly kept: Transaction[] = [];
  lossAccepted = false;
  unlogged: 'undecided' | 'kept' | 'discarded' = 'undecided';
  readonly #epochs = new Map<number, string>();
  readonly #open = new Set<ModelMember>();
  /** How far each member's binlog has been acknowledged. */
  readonly #keptUntil = new Map<ModelMember, number>();
  newestOpened = 0;
  #newest: ModelMember | undefined;
  /**
   * The server_uuid that the latest primary had when it became writable. A different UUID on that
   * member later means that the member's data was replaced.
   */
  #newestUuid = '';
  readonly #system: Pick<SimulatedSystem, 'timeline' | 'members' | 'addresses'>;

  constructor(system: Pick<SimulatedSystem, 'timeline' | 'members' | 'addresses'>) {
    this.#system = system;
  }

  /** Fails the run with a violation. The conformance test overrides this to disable the checks. */
  protected broken(rule: Rule, message: string): void {
    throw new Violation(rule, message);
  }

  changed(member: ModelMember): void {
    const isOpen = member.mysqld?.isOpen === true;
    if (isOpen && !this.#open.has(member)) this.#opened(member);
    if (!isOpen) this.#open.delete(member);
    const voices = this.#system.members.filter((one) => this.canAcknowledge(one));
    if (voices.length > 1)
      this.broken(
        'at most one primary acknowledges',
        `${voices.map(({ name }) => name).join(' and ')} can both acknowledge writes`,
      );
  }

  canAcknowledge({ mysqld, index }: ModelMember): boolean {
    if (mysqld?.isOpen !== true) return false;
    const { members, addresses } = this.#system;
    const host = addresses[index]?.host;
    return (
      !mysqld.source ||
      members.filter(
        (one) =>
          one.index !== index &&
          one.mysqld !== undefined &&
          one.mysqld.replication.receiver !== 'off' &&
          one.disk.source?.host === host,
      ).length >= mysqld.waitCount
    );
  }

  #opened(member: ModelMember): void {
    this.#open.add(member);
    const { row, uuid } = member.disk;
    const epoch = row?.epoch ?? 0;
    if (row?.serverUuid !== uuid)
      this.broken(
        'epochs only increase',
        `${member.name} accepts writes, but its epoch row ${epoch} names another member`,
      );
    if (epoch < this.newestOpened) {
      // When a frozen member resumes, it can run a delayed operator command and become writable,
      // although a newer primary exists. This is a violation only if a replica could acknowledge
      // that member's writes.
      if (!this.canAcknowledge(member)) return;
      this.broken(
        'epochs only increase',
        `${member.name} becomes writable in epoch ${epoch}, after ${this.newestOpened}`,
      );
    }
    this.newestOpened = epoch;
    this.#newest = member;
    this.#newestUuid = uuid;
    const promoted = member.disk.log.findLast((one) => one.row?.epoch === epoch);
    if (promoted !== undefined) promoted.wasOpened = true;
    const isRare = promoted !== undefined && this.#copiesWhenAcknowledged(promoted) < COPIES;
    if (isRare && !this.lossAccepted)
      this.broken(
        'acknowledged writes are replicated',
        `${member.name} becomes writable, ` +
          `but its ${describe(promoted)} is on ${copies(promoted)} members`,
      );
    this.#checkData(member, epoch);
  }

  /**
   * Checks that a new primary has every acknowledged write, and has not applied an old primary's
   * write out of order.
   */
  #checkData({ name, disk }: ModelMember, epoch: number): void {
    const opened = `${name} becomes writable in epoch ${epoch}`;
    const late = lateWrite(disk);
    if (late !== undefined)
      this.broken(
        'a deposed primary has no effect',
        `${opened}, and applied ${describe(late)} out of order`,
      );
    const missing = this.kept.find((transaction) => !disk.content.has(transaction));
    if (missing !== undefined)
      this.broken(
        'no acknowledged write is lost',
        `${opened} without ${describe(missing)}, which was acknowledged to or read by a client`,
      );
  }

  acknowledged(member: ModelMember, { transaction, index }: HungCommit): void {
    const epoch = member.disk.row?.epoch ?? 0;
    // A replica's acknowledgment can reach the old primary before the fencing, but be processed
    // only after the failover. This is a violation only if the new primary lacks the acknowledged
    // transaction.
    const overtaken =
      epoch < this.newestOpened && this.#newest !== undefined && !has(this.#newest, transaction);
    if (overtaken)
      this.broken(
        'a deposed primary has no effect',
        `${member.name} of epoch ${epoch} acknowledges ${describe(transaction)}, which the ` +
          `primary of epoch ${this.newestOpened} does not have`,
      );
    if (!this.#keptUntil.has(member)) for (const one of member.disk.base) this.#keep(one);
    for (let at = this.#keptUntil.get(member) ?? 0; at <= index; at += 1) {
      const one = member.disk.log[at];
      if (one === undefined) continue;
      if (!one.kept && this.#copiesWhenAcknowledged(one) < COPIES)
        this.broken(
          'acknowledged writes are replicated',
          `${member.name} acknowledges ${describe(transaction)}, and ${describe(one)} is on ` +
            `${copies(one)} members instead of ${COPIES}`,
        );
      this.#keep(one);
    }
    this.#keptUntil.set(member, index + 1);
  }

  /**
   * Counts the members that had a transaction when it was acknowledged. A member that lost the
   * transaction within the last ON_THE_WAY_MS still counts, because its disk may have failed just
   * after it confirmed having the transaction.
   */
  #copiesWhenAcknowledged(transaction: Transaction, except = 0): number {
    const { lostAt = -Infinity } = transaction;
    return (
      promisedCopies(transaction, except) +
      Number(this.#system.timeline.now - lostAt < ON_THE_WAY_MS)
    );
  }

  acknowledgmentSent({ name, disk, bit }: ModelMember, covered: readonly Transaction[]): void {
    const unsynced = covered.find(
      (one) => ((one.holders | one.receivers) & bit) === 0 && disk.relay.includes(one),
    );
    if (unsynced !== undefined)
      this.broken(
        'acknowledged writes are synced',
        `${name} acknowledges ${describe(unsynced)}, which a power loss would remove from its disk`,
      );
  }

  shown({ disk }: ModelMember): void {
    for (const one of disk.content)
      if (one.kind !== 'epoch' && one.kind !== 'mark') this.#keep(one);
  }

  #keep(transaction: Transaction): void {
    if (transaction.kept) return;
    transaction.kept = true;
    this.kept.push(transaction);
  }

  newEpoch(member: ModelMember, { epoch }: Row): void {
    const { members, addresses } = this.#system;
    const held = members.filter((one) => {
      const { disk } = one;
      // Count a member that has just lost its disk as fenced. The member is down, so it cannot
      // acknowledge the old primary's writes. Any record that it was fenced was lost with the disk.
      if (this.#system.timeline.now - one.lostDiskAt < ROW_MS && one.mysqld === undefined)
        return true;
      return (
        promisedBy(disk) >= epoch &&
        (promisedBy(disk) > epoch ||
          disk.source?.host === FENCED_HOST ||
          disk.source?.host === addresses[member.index]?.host ||
          one.standsStill)
      );
    });
    if (held.length < quorum(N) && !this.lossAccepted)
      this.broken(
        'a quorum is fenced and has promised',
        `${member.name} writes the epoch row ${epoch}, and only ` +
          `${held.map(({ name }) => name).join(', ') || 'nobody'} is held by a fence and a ` +
          'promise',
      );
    const before = this.#epochs.get(epoch);
    if (before !== undefined)
      this.broken(
        'epochs only increase',
        `${member.name} writes the epoch row ${epoch}, which ${before} has written before`,
      );
    this.#epochs.set(epoch, member.name);
  }

  get newestWritten(): number {
    return Math.max(0, ...this.#epochs.keys());
  }

  /**
   * Returns the latest primary. Returns undefined if that primary is `member`, or has lost its data
   * since becoming writable.
   */
  #newestBeside(member: ModelMember): ModelMember | undefined {
    const newest = this.#newest;
    const isWhole = newest?.cloning === false && newest.disk.uuid === this.#newestUuid;
    return isWhole && newest !== member ? newest : undefined;
  }

  letIn(member: ModelMember): void {
    const newest = this.#newestBeside(member);
    if (newest === undefined || member.mysqld?.superReadOnly !== true) return;
    // Ignore the transactions that record promotions (epoch rows). A member can fail midway through
    // its promotion, after its epoch row has reached a replica. The next primary is allowed to lack
    // that row.
    const strange = [...member.disk.content].find(
      (one) => one.kind !== 'epoch' && !has(newest, one),
    );
    if (strange !== undefined)
      this.broken(
        'no reads before the GTID check',
        `${member.name} serves reads with ${describe(strange)}, which ${newest.name}, the ` +
          `primary of epoch ${this.newestOpened}, does not have`,
      );
  }

  fenced(member: ModelMember, reachable: readonly ModelMember[]): void {
    if (reachable.length < quorum(N) && !this.lossAccepted)
      this.broken(
        'no fencing without a quorum',
        `${member.name} is fenced, though only ${reachable.map(({ name }) => name).join(', ')} ` +
          `of ${N} can be reached, and ${quorum(N)} must be`,
      );
  }

  ended(member: ModelMember, holdsLease: boolean): void {
    if (!holdsLease)
      this.broken(
        'only the lease holder kills sessions',
        `${member.name}: an operator without the lease kills another operator's session`,
      );
  }

  withoutLock(member: ModelMember, sql: string): void {
    this.broken(
      'commands require the lock',
      `${member.name}: ${sql.slice(0, 60)} in a session that does not hold the lock`,
    );
  }

  copied(member: ModelMember, donor: ModelMember): void {
    const newest = this.#newestBeside(donor);
    const errant = newest && [...donor.disk.content].find((one) => !has(newest, one));
    if (newest !== undefined && errant !== undefined)
      this.broken(
        'errant transactions are not cloned',
        `${member.name} is cloned from ${donor.name}, which has ${describe(errant)}, and ` +
          `${newest.name}, the primary of epoch ${this.newestOpened}, does not`,
      );
  }

  dropped({ name, disk, bit }: ModelMember): void {
    const rare = disk.relay.find(
      (one) => one.kept && !disk.content.has(one) && promisedCopies(one, bit) < COPIES,
    );
    if (rare !== undefined)
      this.broken(
        'no last copy is wiped',
        `${name} discards its relay log, and with it one of ${COPIES} copies of ` + describe(rare),
      );
  }

  wiped(victim: ModelMember): void {
    const others = this.#system.members.filter((one) => one !== victim);
    const rare = this.kept.find(
      (one) =>
        this.#copiesWhenAcknowledged(one, victim.bit) < COPIES &&
        ((one.holders | one.receivers) & victim.bit) !== 0,
    );
    if (rare !== undefined)
      this.broken(
        'no last copy is wiped',
        `${victim.name} is wiped, and ${describe(rare)} is on ` +
          `${copies({ ...rare, holders: rare.holders & ~victim.bit })} other members`,
      );
    const unsaved = [...victim.disk.log, ...victim.disk.relay].find(
      (one) => !victim.saved.has(one) && others.every(({ bit }) => (one.holders & bit) === 0),
    );
    if (unsaved !== undefined)
      this.broken(
        'errant transactions are saved',
        `${victim.name} is wiped, and ${describe(unsaved)} is nowhere else, not even in the kept ` +
          'binlogs',
      );
  }

  replaced(member: ModelMember): void {
    this.#keptUntil.delete(member);
    this.#open.delete(member);
  }
}
