import { setTimeout as sleep } from 'node:timers/promises';
import type { Session } from '../../common/mysql-client/connections/connections.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { whilePrimary } from '../members/primary.ts';
import { EXCHANGE_POSITIONS } from '../procedures/barrier.ts';

/**
 * How long transactions are replayed in order after a failover. The remaining replays then run
 * concurrently, so that they finish before the gateways admit new statements (see `barrier.ts`).
 */
const ORDERED_MS = 5000;
/**
 * If one statement or gateway keeps the others waiting for this long, the remaining replays run
 * concurrently instead of in order.
 */
const STALL_MS = 1500;
/**
 * After a failover, open transactions are replayed on the new primary. With at most this many
 * transactions, all locking statements run in their original order. Ordering costs round trips, so
 * with more transactions, only statements whose results probably depend on the order are ordered.
 */
const FEW_TRANSACTIONS = 16;
const POLL_MS = 1;
const END = Number.MAX_SAFE_INTEGER;
/**
 * Transactions are replayed in the order of their statement IDs. Each retry of a transaction adds
 * this offset to its IDs. The offset exceeds any real ID, so the transaction moves behind all those
 * with fewer retries.
 */
const ATTEMPT_OFFSET = 2 ** 46;
const MAX_ATTEMPTS = 64;

/** A transaction's place in the replay order. */
export interface Place extends Disposable {
  /** Returns the position, in the replay order, of the transaction's next locking statement. */
  readonly position: () => number;
  /** Resolves when the transaction's next locking statement may run. Never rejects. */
  readonly turn: (primary: Primary, isSensitive: boolean) => Promise<void>;
  readonly advance: () => void;
  /**
   * Moves the transaction to the end of the replay queue, after a replayed statement returned a
   * different result than originally. The caller must have rolled the transaction back.
   * @param result the checksum of the differing result. A retry helps only if another transaction's
   * locks caused the difference, and the same checksum twice in a row rules that out.
   * @returns false if another attempt would not help
   */
  readonly retry: (result: string) => boolean;
}

interface Pending {
  position: number;
  wake?: () => void;
}

/** The state of the transaction replays on one new primary. */
interface Round {
  readonly epoch: number;
  readonly isStrict: boolean;
  /** The lowest position in the replay order that any other gateway has yet to run. */
  others: number;
  isOver: boolean;
}

/**
 * After a failover, replays the locking statements of all gateways in the order in which the old
 * primary began them. In a different order, `SKIP LOCKED` could find other rows, and an insert
 * could wait for a gap lock that was originally taken later. The order affects only how many
 * transactions survive, not correctness: each replayed result is still compared with the original.
 */
export class ReplayOrder {
  readonly #topology: Topology;
  readonly #index: number;
  readonly #onProgress: () => void;
  readonly #pending = new Set<Pending>();
  #round: Round = { epoch: 0, isStrict: true, others: END, isOver: true };
  #onChange: (() => void) | undefined;

  constructor(topology: Topology, index: number, onProgress: () => void) {
    this.#topology = topology;
    this.#index = index;
    this.#onProgress = onProgress;
  }

  /**
   * Adds a transaction to the queue of transactions to replay after a failover.
   * @param statementIds the IDs of the transaction's statements that may take locks. Lower IDs are
   * replayed first.
   */
  join(statementIds: readonly number[]): Place {
    const own: Pending = { position: statementIds[0] ?? END };
    let next = 0;
    let attempt = 0;
    let lastResult = '';
    const moveTo = (index: number): void => {
      next = index;
      own.position = Math.min(attempt * ATTEMPT_OFFSET + (statementIds[index] ?? END), END);
      if (own.position === END) this.#pending.delete(own);
      this.#admit();
      this.#onChange?.();
    };
    if (own.position < END) this.#pending.add(own);
    return {
      position: () => own.position,
      turn: (primary, isSensitive) => this.#turn(own, primary, isSensitive),
      advance: () => moveTo(next + 1),
      retry: (result) => {
        if (this.#round.isOver || result === lastResult || attempt === MAX_ATTEMPTS) return false;
        attempt = attempt + 1;
        lastResult = result;
        moveTo(0);
        return true;
      },
      [Symbol.dispose]: () => moveTo(Infinity),
    };
  }

  async #turn(own: Pending, primary: Primary, isSensitive: boolean): Promise<void> {
    if (primary.epoch > this.#round.epoch) void this.#run(primary);
    if (!this.#pending.has(own) || primary.epoch < this.#round.epoch) return;
    if (!isSensitive && !this.#round.isStrict) return;
    await new Promise<void>((resolve) => {
      own.wake = resolve;
      this.#admit();
    });
  }

  #lowest(): number {
    let lowest = END;
    for (const { position } of this.#pending) lowest = Math.min(lowest, position);
    return lowest;
  }

  #admit(): void {
    const { isOver, others } = this.#round;
    const limit = isOver ? END : Math.min(this.#lowest(), others);
    for (const { position, wake } of this.#pending) if (position <= limit) wake?.();
  }

  async #run(primary: Primary): Promise<void> {
    const isStrict = this.#pending.size <= FEW_TRANSACTIONS;
    const round = { epoch: primary.epoch, isStrict, others: -1, isOver: false };
    this.#round = round;
    using current = whilePrimary(this.#topology, primary);
    using _ = setTimeout(current.abort, ORDERED_MS);
    await primary.writes
      .use(current.signal, (session) => this.#exchange(session, round))
      .catch(() => undefined);
    round.isOver = true;
    this.#admit();
  }

  /** Exchanges replay positions with the other gateways, until the replays end or stall. */
  async #exchange(session: Session, round: Round): Promise<void> {
    let reached = -1;
    let reachedAt = performance.now();
    for (let own = 0; own < END && !round.isOver;) {
      own = performance.now() - reachedAt > STALL_MS ? END : this.#lowest();
      const { sets } = await session.send(
        `CALL ${EXCHANGE_POSITIONS}(${round.epoch}, ${this.#index}, ${own})`,
      );
      round.others = Number(sets[0]?.[0]?.['others'] ?? END);
      this.#admit();
      if (Math.min(own, round.others) > reached) {
        [reached, reachedAt] = [Math.min(own, round.others), performance.now()];
        this.#onProgress();
      }
      await this.#pause(own, round);
    }
  }

  /**
   * Pauses before this gateway next exchanges its replay progress with the other gateways. While
   * waiting for another gateway, it polls frequently. During its own turn to replay, it pauses
   * longer, but wakes as soon as it has progress to publish.
   */
  async #pause(published: number, { others }: Round): Promise<void> {
    if (published === END || this.#lowest() !== published) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#onChange = resolve;
    await Promise.race([promise, sleep(published > others ? POLL_MS : STALL_MS / 10)]);
  }
}
