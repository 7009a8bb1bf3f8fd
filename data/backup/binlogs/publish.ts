import { count, formatGtidSet, type GtidSet } from '../../../common/gtid/set.ts';
import type { Pool } from '../../../common/mysql-client/connections/connections.ts';
import { ARCHIVED_VARIABLE } from '../../../common/names.ts';

const TIMEOUT_MS = 2000;
/** An unchanged position is repeated this often, because a new connection lacks it, ms. */
const REPEAT_MS = 30_000;

/**
 * Tells the operator which transactions are archived, so that it purges the others last. It reads
 * them from a user variable of this process's session on each member.
 */
export class PositionPublisher {
  #last = { transactions: -1, at: 0 };

  /** Never rejects. A member that misses a position keeps its binary logs longer. */
  async publish(pools: readonly Pool[], archived: GtidSet): Promise<void> {
    const now = { transactions: count(archived), at: performance.now() };
    if (now.transactions === this.#last.transactions && now.at - this.#last.at < REPEAT_MS) return;
    this.#last = now;
    const values = [formatGtidSet(archived)];
    await Promise.allSettled(
      pools.map((pool) =>
        pool.run(`SET @${ARCHIVED_VARIABLE} = ?`, values, { deadlineMs: TIMEOUT_MS }),
      ),
    );
  }
}
