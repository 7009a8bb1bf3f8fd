import { quorum } from '../../../common/mysql/members.ts';
import { parseWriter } from '../../../common/mysql/sites.ts';
import { SafetyChecks } from '../checks.ts';
import { N } from '../environment/network.ts';
import type { HungCommit, ModelMember, SimulatedSystem } from '../model.ts';
import { describe, type Row, type Transaction } from '../mysql/transaction.ts';
import { Violation, type Rule } from '../violation.ts';
import { isStandbyMember } from './link.ts';

/**
 * The writes that every later primary of a branch must have. Each forced promotion starts a branch,
 * and the old site stays on its own until it learns of that.
 */
type Branch = Set<Transaction>;

/** For this long, the operator may still finish a forced promotion whose command has failed. */
const ROLL_FORWARD_MS = 5000;

export const siteName = ({ firstMember }: SimulatedSystem): string =>
  firstMember === 0 ? 'A' : 'B';
const nameOf = ({ name, system }: ModelMember): string => `${siteName(system)}/${name}`;

/** The invariants that span both sites. */
export class Ledger {
  readonly members: ModelMember[] = [];
  /** The sites on which an administrator has forced a promotion, or confirmed a rejoin. */
  readonly forced = new Set<SimulatedSystem>();
  readonly rejoined = new Set<SimulatedSystem>();
  /** Whether a forced promotion has written its epoch row. */
  hasBranched = false;
  readonly #branches = new Map<Row | undefined, Branch>();
  /** The branches that have not had a primary yet, and when their site went back to following. */
  readonly #unopened = new Map<Branch, SimulatedSystem>();
  readonly #abandoned = new Map<Branch, number>();

  force(system: SimulatedSystem): void {
    this.forced.add(system);
    this.#abandoned.clear();
  }

  noteAbandoned(): void {
    for (const [branch, { members, timeline }] of this.#unopened)
      if (members.filter(({ mysqld }) => mysqld && isStandbyMember(mysqld)).length >= quorum(N))
        this.#abandoned.getOrInsert(branch, timeline.now);
  }

  branchOf({ disk }: ModelMember): Branch {
    return this.#branches.getOrInsert(disk.row, new Set());
  }

  newEpoch(member: ModelMember, row: Row): void {
    const { system, disk } = member;
    const isOwn = (one: Row | undefined): boolean =>
      parseWriter(one?.member ?? '').site === system.link?.site.id;
    const isForced = isOwn(row) && !isOwn(disk.row);
    if (isForced && !this.forced.has(system))
      throw new Violation(
        'at most one site acknowledges',
        `${nameOf(member)} takes epoch ${row.epoch}, but the other site has not handed over`,
      );
    this.hasBranched ||= isForced;
    const branch: Branch = isForced ? new Set() : this.branchOf(member);
    this.#branches.set(row, branch);
    if (isForced) this.#unopened.set(branch, system);
  }

  /** Checks a member that can acknowledge writes against those of the other site. */
  check(member: ModelMember, rivals: readonly ModelMember[]): void {
    const branch = this.branchOf(member);
    this.#unopened.delete(branch);
    const abandonedAt = this.#abandoned.get(branch) ?? Infinity;
    this.#abandoned.delete(branch);
    if (member.system.timeline.now - abandonedAt > ROLL_FORWARD_MS)
      throw new Violation(
        'at most one site acknowledges',
        `${nameOf(member)} resumes a forced promotion after its site has followed the other again`,
      );
    const rival = rivals.find((one) => this.branchOf(one) === branch);
    if (rival !== undefined)
      throw new Violation(
        'at most one site acknowledges',
        `${nameOf(member)} and ${nameOf(rival)} can both acknowledge writes`,
      );
    const { content } = member.disk;
    const missing = branch.values().find((one) => !content.has(one) && !isHung(member, one));
    if (missing !== undefined)
      throw new Violation(
        'no acknowledged write is lost',
        `${nameOf(member)} accepts writes without ${describe(missing)}`,
      );
  }

  wiped(victim: ModelMember): void {
    const { disk, system, bit } = victim;
    const isLast = ({ holders }: Transaction): boolean => (holders & ~bit) === 0;
    // A forced promotion gives up the writes of other branches, but they must stay readable.
    const isSaved = (one: Transaction): boolean =>
      (!one.kept || this.hasBranched) && this.members.some(({ saved }) => saved.has(one));
    const lost = [...disk.log.slice(disk.purgedUntil), ...disk.relay].find(
      (one) => one.kept && isLast(one) && !isSaved(one),
    );
    if (lost !== undefined)
      throw new Violation('no last copy is wiped', `${nameOf(victim)} alone has ${describe(lost)}`);
    const isOnly = system.members.every((one) => (one.disk.row !== undefined) === (one === victim));
    if (isOnly && !this.rejoined.has(system))
      throw new Violation('no last copy is wiped', `${nameOf(victim)} has its site's only data`);
  }
}

const isHung = ({ mysqld }: ModelMember, transaction: Transaction): boolean =>
  mysqld?.hung.some((one) => one.transaction === transaction) === true;

/** The checks of one site, except those that assume that it has all writes and all copies. */
export const checksWith = (ledger: Ledger): typeof SafetyChecks =>
  class extends SafetyChecks {
    protected override broken(rule: Rule, message: string): void {
      if (rule !== 'no acknowledged write is lost') super.broken(rule, message);
    }

    override changed(member: ModelMember): void {
      super.changed(member);
      ledger.noteAbandoned();
      const voices = ledger.members.filter((one) => one.system.checks.canAcknowledge(one));
      for (const voice of voices.filter(({ system }) => system === member.system))
        ledger.check(
          voice,
          voices.filter(({ system }) => system !== member.system),
        );
    }

    override acknowledged(member: ModelMember, commit: HungCommit): void {
      super.acknowledged(member, commit);
      const branch = ledger.branchOf(member);
      // The first write of a branch also commits it to all that the forced promotion kept.
      for (const one of branch.size === 0 ? member.disk.content : [commit.transaction])
        branch.add(one);
    }

    override newEpoch(member: ModelMember, row: Row): void {
      super.newEpoch(member, row);
      ledger.newEpoch(member, row);
    }

    override wiped(victim: ModelMember): void {
      ledger.wiped(victim);
    }

    // These compare a member with its site's last primary, which a standby has left behind.
    override letIn(): void {}
    override copied(): void {}
    override dropped(member: ModelMember): void {
      if (!ledger.hasBranched) super.dropped(member);
    }
  };
