import pLimit from 'p-limit';
import { sameGtidSet, type GtidSet } from '../../common/gtid/set.ts';
import type { Context } from '../act/context.ts';
import type { ReachableMember } from '../decide/observation.ts';
import { adminSession, type Access } from '../mysql/poller.ts';
import { listTables } from './listing.ts';
import { addressOf } from './participants.ts';

const SHORTEST_PAUSE_MS = 2000;
/** Listing reads the whole data dictionary. The next one waits this many times as long as it took. */
const PAUSE_FACTOR = 200;
const LONGEST_PAUSE_MS = 60_000;

/** Lists the primary's tables after writes, to find those that DDL has rebuilt. */
export class Lister {
  /** Before the first listing, DDL from this Unix time on counts as not compared. */
  since = 0;
  readonly #context: Context;
  readonly #access: Access;
  readonly #added: () => void;
  readonly #inTurn = pLimit(1);
  #executed: GtidSet | undefined;
  #dueAt = 0;

  /** @param added called when a table has become pending */
  constructor(context: Context, access: Access, added: () => void) {
    this.#context = context;
    this.#access = access;
    this.#added = added;
  }

  /** Sends nothing to an idle primary. */
  async listIfDue(primary: ReachableMember): Promise<void> {
    const isIdle = this.#executed && sameGtidSet(this.#executed, primary.status.executed);
    const isKnown = this.#context.comparisons.listing?.epoch === primary.status.row?.epoch;
    if (!isKnown || (!isIdle && this.#access.clock.now() >= this.#dueAt)) await this.list(primary);
  }

  list({ name, status }: ReachableMember): Promise<void> {
    return this.#inTurn(async () => {
      const { clock } = this.#access;
      const session = await adminSession(this.#access, addressOf(this.#context, name));
      const began = clock.now();
      const epoch = status.row?.epoch ?? 0;
      const listing = await listTables(session, { member: name, epoch }).finally(session.end);
      const pauseMs = Math.max(SHORTEST_PAUSE_MS, PAUSE_FACTOR * (clock.now() - began));
      this.#dueAt = began + Math.min(pauseMs, LONGEST_PAUSE_MS);
      this.#executed = status.executed;
      if (this.#context.comparisons.update(listing, this.since)) this.#added();
    });
  }
}
