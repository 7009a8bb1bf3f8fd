import { EMPTY_GTID_SET, sameGtidSet, type GtidSet } from '../../common/gtid/set.ts';
import type { MemberAddress } from '../../common/mysql/members.ts';
import type { DiskWait } from '../decide/observation.ts';
import { adminSession, type Access } from '../mysql/poller.ts';
import type { AdminSession } from '../mysql/session.ts';
import {
  PAGE_IO_STATEMENT,
  readPageIo,
  readWaits,
  WAITS_STATEMENT,
} from '../mysql/status/file-io.ts';
import { PendingPages, PendingSteps } from './unmeasured-io.ts';

/** How long a suspicion must last before the first sample, and the interval between samples, ms. */
const INTERVAL_MS = 450;
/** The timeout of a query. It is long, because an overload would delay a new login too. */
const TIMEOUT_MS = 10_000;
/** A sample that is older than this says nothing about the present, ms. */
const FRESH_MS = 3000;
/** A file operation that has lasted this long is followed until it ends, ms. */
const NOTABLE_MS = 1000;
/** Statements that need many file operations of this duration can take seconds, ms. */
const SLOW_OPERATION_MS = 100;

const newTimers = () => ({
  reads: new PendingPages(),
  writes: new PendingPages(),
  steps: new PendingSteps(),
});

/**
 * Finds out whether one of a member's file operations hangs. It connects and queries only while the
 * regular polls give a reason, and never writes.
 */
export class DiskProbe {
  readonly #access: Access;
  readonly #member: MemberAddress;
  #session: AdminSession | undefined;
  #timers = newTimers();
  #last: { readonly wait: DiskWait; readonly at: number } | undefined;
  #executed = EMPTY_GTID_SET;
  #committedAt: number;
  #slowAt = -Infinity;
  #dueAt: number | undefined;
  #isQuerying = false;
  #stopped = false;

  constructor(access: Access, member: MemberAddress) {
    this.#access = access;
    this.#member = member;
    this.#committedAt = access.clock.now();
  }

  /** The latest result; undefined if there is no recent one. */
  get wait(): DiskWait | undefined {
    const last = this.#last;
    return last && this.#access.clock.now() - last.at < FRESH_MS ? last.wait : undefined;
  }

  /** Whether a DDL statement is deleting one file after another, at the end of its commit. */
  get isDdlAdvancing(): boolean {
    return this.wait !== undefined && this.#timers.steps.isCommitAdvancing;
  }

  /**
   * Takes a sample if one is due. Call this method in each round of polls.
   * @param executed the member's last known `gtid_executed`
   */
  poll(isSuspect: boolean, executed: GtidSet = EMPTY_GTID_SET): void {
    const now = this.#access.clock.now();
    if (!sameGtidSet(executed, this.#executed)) this.#committedAt = now;
    this.#executed = executed;
    if (this.#isQuerying) return;
    if (!isSuspect && (this.wait?.pendingMs ?? 0) < NOTABLE_MS) return this.#reset();
    this.#dueAt ??= now + INTERVAL_MS;
    if (now < this.#dueAt) return;
    this.#dueAt = now + INTERVAL_MS;
    this.#isQuerying = true;
    void this.#sample()
      // The status poll reports what is wrong with a member that does not respond.
      .catch(() => this.#reset())
      .finally(() => (this.#isQuerying = false));
  }

  /** Closes the connection permanently. */
  stop(): void {
    this.#stopped = true;
    this.#reset();
  }

  #reset(): void {
    if (this.#dueAt === undefined) return;
    this.#session?.end();
    this.#session = undefined;
    this.#dueAt = undefined;
    this.#last = undefined;
    this.#timers = newTimers();
  }

  async #sample(): Promise<void> {
    const { clock } = this.#access;
    const session = (this.#session ??= await adminSession(this.#access, this.#member));
    if (this.#stopped) return session.end();
    const began = clock.now();
    const waits = readWaits(await session.query(WAITS_STATEMENT, TIMEOUT_MS));
    const hasCommitted = this.#committedAt > (this.#last?.at ?? began);
    const stepMs = this.#timers.steps.lastingMs(waits.steps, hasCommitted, clock.now());
    // The counters need locks that a hung thread may hold, so they are the last resort.
    const isExplained = waits.fileWaitMs >= NOTABLE_MS || stepMs > 0;
    const pagesMs = isExplained ? 0 : await this.#pendingPagesMs(session);
    const at = clock.now();
    // A thread that waits for a CPU also seems to be in its file operation. The duration of the
    // queries is an estimate of that wait.
    const pendingMs = Math.max(0, Math.max(waits.fileWaitMs, stepMs, pagesMs) - (at - began));
    if (pendingMs >= SLOW_OPERATION_MS) this.#slowAt = at;
    const wait = {
      pendingMs,
      isSlow: at - this.#slowAt < FRESH_MS,
      blocked: waits.blocked,
      hasWaitingDdl: waits.hasWaitingDdl,
      awaitsMetadataLock: waits.awaitsMetadataLock,
      sinceCommitMs: at - this.#committedAt,
    };
    this.#last = { wait, at };
  }

  async #pendingPagesMs(session: AdminSession): Promise<number> {
    const counters = readPageIo(await session.query(PAGE_IO_STATEMENT, FRESH_MS));
    const now = this.#access.clock.now();
    const { reads, writes } = this.#timers;
    return Math.max(reads.lastingMs(counters.reads, now), writes.lastingMs(counters.writes, now));
  }
}
