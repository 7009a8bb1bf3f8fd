import { setTimeout as sleep } from 'node:timers/promises';
import type { Session } from '../mysql-client/connections.ts';
import type { Primary, Topology } from '../mysql-client/topology.ts';
import { whilePrimary } from './primary.ts';
import { EXCHANGE_POSITIONS } from './procedures/barrier.ts';

/**
 * After this long, the remaining replays run concurrently, so that they finish before the gateways
 * admit new statements (see `barrier.ts`).
 */
const ORDERED_MS = 5000;
/** Ordering also ends when one statement or gateway keeps the others waiting for this long. */
const STALL_MS = 1500;
/**
 * Ordering costs round trips. Above this number of transactions, only the statements whose order is
 * likely to matter wait for their turn.
 */
const FEW_TRANSACTIONS = 16;
const POLL_MS = 1;
const END = Number.MAX_SAFE_INTEGER;
/**
 * Greater than any statement ID, so a retried replay sorts after all replays with fewer attempts.
 */
const ATTEMPT_OFFSET = 2 ** 46;
const MAX_ATTEMPTS = 64;

/** A transaction's place in the replay order. */
export interface Place extends Disposable {
  /** The position of the transaction's next statement that may take locks. */
  readonly position: () => number;
  /** Resolves when the transaction's next locking statement may run. Never rejects. */
  readonly turn: (primary: Primary, isSensitive: boolean) => Promise<void>;
  readonly advance: () => void;
  /**
   * Requeues the transaction after all others. The caller must have rolled it back.
   * @param result the checksum of the result that differed. If it repeats, no other replay has
   * locked those rows
   * @returns false if another attempt would not help
   */
  readonly retry: (result: string) => boolean;
}

interface Pending {
  position: number;
  wake?: () => void;
}

/** The replays on one primary. */
interface Round {
  readonly epoch: number;
  readonly isStrict: boolean;
  /** The lowest position in the replay order that any other gateway has yet to run. */
  others: number;
  isOver: boolean;
}

/**
 * Replays the locking statements of all gateways in the order in which the old primary began them.
 * In another order, `SKIP LOCKED` finds other rows, and an insert waits for a later gap lock. The order
 * decides only how many transactions continue: each replay is still compared with its first execution.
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

  /** @param statementIds the IDs of the transaction's statements that may take locks */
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
   * Waits before the next exchange. While it is this gateway's turn, the other gateways need an
   * update only when its position changes.
   */
  async #pause(published: number, { others }: Round): Promise<void> {
    if (published === END || this.#lowest() !== published) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#onChange = resolve;
    await Promise.race([promise, sleep(published > others ? POLL_MS : STALL_MS / 10)]);
  }
}
