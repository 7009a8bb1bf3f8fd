import type { MemberAddress } from '../../common/mysql/members.ts';
import type { Context } from '../act/context.ts';
import { servingPrimary } from '../decide/roles.ts';
import { accountOf, some } from '../diagnose/blockers.ts';
import { counted } from '../diagnose/text.ts';
import { pollMember, type Access } from '../mysql/poller.ts';
import type { AdminSession } from '../mysql/session.ts';
import { evict, unmark } from './act.ts';
import { holdersIn, isOverdue, NO_STALL, stallAfter, type Holder, type Stall } from './decide.ts';
import { readApplying } from './observe.ts';

/** Keep this well above 100 ms: INNODB_TRX is refreshed only after that long without a read. */
const POLL_MS = 200;
/** How long the gateways have to find the mark of a killed session, ms. */
const MARK_MS = 30_000;
/** The shortest interval between a member's events, so that they do not displace all others, ms. */
const REPORT_MS = 10_000;

/**
 * Kills the client sessions that hold up one member's applier for too long. A blocked applier would
 * delay failovers and the archiving of binary logs, and send the reads to the primary.
 */
export class Evictor {
  readonly #context: Context;
  readonly #member: MemberAddress;
  #stall: Stall = NO_STALL;
  /** When each marked session was killed. */
  readonly #marked = new Map<number, number>();
  #unreported: readonly Holder[] = [];
  #reportedAt = -Infinity;

  constructor(context: Context, member: MemberAddress) {
    this.#context = context;
    this.#member = member;
  }

  /** Polls until the signal is aborted. The control loop reports a member that fails. */
  start(access: Access, signal: AbortSignal): void {
    void pollMember(access, this.#member, {
      signal,
      poll: async (session) => {
        await this.poll(session);
        return POLL_MS;
      },
      failed: () => {
        this.#stall = NO_STALL;
        this.#marked.clear();
      },
      isResting: () => this.#context.watch.isResting(this.#member.name),
    });
  }

  /** @throws DeadlineError or SessionError */
  async poll(session: AdminSession): Promise<void> {
    const { clock } = this.#context;
    const applying = this.#isOnDuty() && (await readApplying(session, this.#stall.usedMs > 0));
    const holders = applying ? holdersIn(applying) : [];
    this.#stall = stallAfter(this.#stall, holders.length > 0, clock.now());
    // A killed session stays listed until its statement has stopped.
    const fresh = holders.filter((holder) => !this.#marked.has(holder.session.id));
    if (isOverdue(this.#stall) && fresh.length > 0) {
      const ids = fresh.map((holder) => holder.session.id);
      await evict(session, ids);
      for (const id of ids) this.#marked.set(id, clock.now());
      this.#unreported = [...this.#unreported, ...fresh];
    }
    this.#report();
    await this.#expireMarks(session);
  }

  #isOnDuty(): boolean {
    const { locks, platform, watch } = this.#context;
    const isPrimary = servingPrimary(watch.known())?.name === this.#member.name;
    return locks.leads && !platform.paused() && !isPrimary;
  }

  #report(): void {
    const { clock, journal } = this.#context;
    const holders = this.#unreported;
    if (holders.length === 0 || clock.now() - this.#reportedAt < REPORT_MS) return;
    this.#unreported = [];
    this.#reportedAt = clock.now();
    const ids = some(holders.map(({ session }) => String(session.id)));
    const accounts = some(holders.map(({ session }) => accountOf(session)));
    journal.warn(
      'SESSIONS_EVICTED',
      `Killed ${counted(holders.length, 'session')} on ${this.#member.name} that blocked ` +
        `replication: ${ids} (${accounts}), with locks on ` +
        some(holders.flatMap(({ objects }) => objects)),
    );
  }

  async #expireMarks(session: AdminSession): Promise<void> {
    const now = this.#context.clock.now();
    const ids = [...this.#marked].filter(([, at]) => now - at > MARK_MS).map(([id]) => id);
    for (const id of ids) this.#marked.delete(id);
    if (ids.length > 0) await unmark(session, ids);
  }
}
