import { NO_TIMEOUT_MS } from '../../common/async/no-timeout.ts';
import type { MemberAddress } from '../../common/mysql/members.ts';
import { waitersOf } from '../../common/mysql/waiters.ts';
import type { Reader } from '../../common/servers/mysql/columns.ts';
import type { Access } from '../mysql/poller.ts';
import { align, UNLOCK } from './align.ts';
import { MemberSessions } from './sessions.ts';

/** The longest time for which a statement of an application waits for a round. */
const WATCH_MS = 200;

/** The members that are compared. */
export interface Participants {
  readonly primary: MemberAddress;
  readonly replicas: readonly MemberAddress[];
  /** See {@link align}. */
  readonly firstMarker?: number;
  /** Turns false when a member's role or state changes, or this operator may no longer act. */
  readonly areCurrent: () => boolean;
}

/**
 * Snapshots of the primary and its replicas at one point. A round ends by itself as soon as it
 * delays any other statement, such as DDL or a replica's applier. Its reads then fail.
 */
export class Round {
  readonly participants: Participants;
  readonly beganAt: number;
  /** When the last snapshot was started. That is after {@link beganAt} by the replicas' lag. */
  alignedAt: number;
  readonly #access: Access;
  readonly #over = new AbortController();
  readonly #primary: MemberSessions;
  readonly #replicas: readonly MemberSessions[];
  /** The number of statements or guards that may hold a table's metadata lock. */
  #holding = 0;

  constructor(access: Access, participants: Participants) {
    this.participants = participants;
    this.beganAt = access.clock.now();
    this.alignedAt = this.beganAt;
    this.#access = access;
    const sessionsOf = (member: MemberAddress): MemberSessions =>
      new MemberSessions(access, member, this.#over.signal);
    this.#primary = sessionsOf(participants.primary);
    this.#replicas = participants.replicas.map(sessionsOf);
  }

  get isOver(): boolean {
    return this.#over.signal.aborted;
  }

  /**
   * Starts the snapshots.
   * @param guarded a table that no DDL may change on any member until the round ends
   */
  async begin(guarded?: string): Promise<void> {
    for (const member of [this.#primary, ...this.#replicas])
      this.#watch(member).catch((error: unknown) => this.end(error));
    if (guarded !== undefined) {
      this.#holding += 1;
      await this.#primary.query('watcher', `BEGIN; SELECT 1 FROM ${guarded} LIMIT 0`);
    }
    await this.#explained(align(this.#primary, this.#replicas, this.participants.firstMarker));
    this.alignedAt = this.#access.clock.now();
  }

  /** @throws Error unless the guard's transaction has lasted until now */
  async checkGuard(): Promise<void> {
    await this.#primary.query('watcher', 'DO 0');
  }

  /** Reads from a member's snapshot. No metadata lock remains after a statement. */
  reader(name: string): Reader {
    const member = this.#replicas.find((one) => one.name === name) ?? this.#primary;
    return {
      query: (sql) => {
        this.#holding += 1;
        const rows = member.query('reader', `${sql}; ${UNLOCK}`, NO_TIMEOUT_MS);
        return this.#explained(rows).finally(() => (this.#holding -= 1));
      },
    };
  }

  end(reason: unknown = new Error('the round has ended')): void {
    if (this.isOver) return;
    this.#over.abort(reason);
    for (const member of [this.#primary, ...this.#replicas]) void member.close();
  }

  /** Replaces the error of a closed connection by the reason for which it was closed. */
  async #explained<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } finally {
      this.#over.signal.throwIfAborted();
    }
  }

  async #watch(member: MemberSessions): Promise<never> {
    const ids = await Promise.all([member.idOf('reader'), member.idOf('watcher')]);
    for (;;) {
      await this.#access.clock.sleep(WATCH_MS, this.#over.signal);
      if (!this.participants.areCurrent()) throw new Error('the cluster has changed');
      const waiters = await member.query('watcher', this.#holding > 0 ? waitersOf(ids) : 'DO 0');
      if (waiters.length > 0) throw new Error(`a statement on ${member.name} needed the table`);
    }
  }
}
