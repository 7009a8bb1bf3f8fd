import type { Charge } from '../../decide/fair-share.ts';
import { STATUS } from '../../protocol/constants.ts';
import type { Response } from '../../protocol/response.ts';
import type { Command } from './command.ts';

/**
 * The weights with which flow control estimates the cost of a write: per commit, per byte of SQL
 * and per millisecond of execution. The unit is the cost of one changed row.
 */
const COST = { commit: 10, byte: 1 / 1024, millisecond: 10 };

function costOf(command: Command, { affectedRows }: Response, elapsedMs: number): number {
  const kind = command.statement?.kind;
  if (kind !== 'write' && kind !== 'batch' && kind !== 'other') return 0;
  let bytes = command.packet.length;
  for (const { length } of command.longData ?? []) bytes += length;
  // A CALL or a multi-statement query reports only the row count of its last statement, so also
  // estimate the cost from the duration.
  const estimate = kind === 'write' ? 0 : elapsedMs * COST.millisecond;
  return Math.max(Number(affectedRows), estimate) + bytes * COST.byte;
}

/** Estimates the work that a session's commits cause on a replica. */
export class WriteMeter {
  readonly #onCommit: (cost: number) => void;
  #uncommitted = 0;
  #committed = 0;
  #mayHoldRowLocks = false;
  #paidAt = performance.now();

  constructor(onCommit: (cost: number) => void) {
    this.#onCommit = onCommit;
  }

  observe(command: Command, response: Response, elapsedMs = 0): void {
    const isOpen = (response.status & STATUS.inTransaction) !== 0;
    const hasCommitted = response.tracked.gtids.length > 0;
    const kind = command.statement?.kind;
    this.#uncommitted += costOf(command, response, elapsedMs);
    if (hasCommitted) {
      const cost = this.#uncommitted + COST.commit;
      this.#committed += cost;
      this.#onCommit(cost);
    }
    if (hasCommitted || !isOpen) this.#uncommitted = 0;
    // `COMMIT AND CHAIN`, or a `BEGIN` that commits, leaves an empty transaction, which holds no
    // locks.
    this.#mayHoldRowLocks = isOpen && !(hasCommitted && (kind === 'commit' || kind === 'begin'));
  }

  /**
   * The cost of the session's commits for which flow control has not yet throttled the session.
   * {@link paid} resets the cost. Undefined while the session might hold row locks, because a delay
   * would then block other sessions.
   */
  get due(): Charge | undefined {
    if (this.#committed === 0 || this.#mayHoldRowLocks) return undefined;
    return { cost: this.#committed, sinceMs: performance.now() - this.#paidAt };
  }

  paid(): void {
    [this.#committed, this.#paidAt] = [0, performance.now()];
  }
}
