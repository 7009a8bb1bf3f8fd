import { type Clock, systemClock } from '../async.ts';
import type { MemberPool, Row } from '../connections/connections.ts';
import { type DriverError, InvalidInput, Unavailable, isRefusal } from '../errors.ts';
import { SILENT, warnOfMissing } from '../log.ts';
import { NOT_A_READ } from '../statements/statements.ts';
import {
  type Position,
  comparePositions,
  countTaggedIn,
  gtidOf,
  highestNumber,
  withTagged,
} from './position.ts';
import { READ_MS, type Topology } from './topology.ts';

/**
 * How long a read waits for a lagging member to reach the required replication position, in
 * seconds.
 */
const CATCH_UP_S = 0.1;
/** Delay before a read is also sent to the next member (a hedged read), in case the first hangs. */
const HEAD_START_MS = 500;
/**
 * The delay before a read is also sent to the next member, while the client is unsure which member
 * is the primary. At other times, the longer HEAD_START_MS applies.
 */
const SHORT_HEAD_START_MS = 50;

const ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION = 1792;

/** A query and its parameters. */
export interface Question {
  readonly sql: string;
  readonly values: readonly unknown[];
  readonly signal?: AbortSignal;
}

/** Rows, and the replication position at which they were read. */
export interface Found {
  readonly rows: readonly Row[];
  /** The member had applied all transactions up to this position. */
  readonly position: Position;
  readonly source: 'replica' | 'primary';
}

/** Routes reads to members. */
export class Reader {
  readonly #topology: Topology;
  readonly #clock: Clock;
  readonly #warnOfMissing: (error: unknown) => void;
  #turn = 0;

  constructor(topology: Topology, clock = systemClock, log = SILENT) {
    this.#topology = topology;
    this.#clock = clock;
    this.#warnOfMissing = warnOfMissing(log);
  }

  /** False while no member can be read, so that every read fails at once. */
  hasMembers(): boolean {
    return this.#topology.primary() !== undefined || this.#topology.lastResort().length > 0;
  }

  /**
   * Reads rows that reflect every write up to a replication position. Tries a replica (round
   * robin), then the primary if the replica fails, is slow or lags. Without a primary, tries a
   * replica of the previous primary.
   * @param latest a replication position. If a connection is already known to have reached it, the
   * member's position is not queried again.
   * @throws Unavailable when no member responds in time; the driver's error for invalid SQL
   */
  upTo(position: Position, query: Question, latest = position): Promise<Found> {
    const primary = this.#topology.primary()?.pool;
    const others = primary ? this.#topology.replicas() : this.#topology.lastResort();
    this.#turn += 1;
    const other = others[this.#turn % others.length];
    const members = [other, primary].filter((member) => member !== undefined);
    const attempts = members.map((member) => () => {
      const source = member === primary ? 'primary' : 'replica';
      return readFrom(member, query, { position, latest, isNeeded: true, source });
    });
    return this.#firstOf(attempts, HEAD_START_MS);
  }

  /**
   * Reads from any member while the client is unsure which one is the primary. Prefers a member
   * that has reached `position`, but the rows may be stale.
   * @throws Unavailable when no member responds in time; the driver's error for invalid SQL
   */
  anyhow(position: Position, query: Question): Promise<Found> {
    const primary = this.#topology.primary()?.pool;
    const members = [...this.#topology.lastResort(), ...(primary ? [primary] : [])];
    const attempts = [true, false].flatMap((isNeeded) =>
      members.map(
        (member) => () =>
          readFrom(member, query, { position, latest: position, isNeeded, source: 'replica' }),
      ),
    );
    return this.#firstOf(attempts, SHORT_HEAD_START_MS);
  }

  /** Returns the first successful result. Starts the next attempt when one fails or is slow. */
  async #firstOf(attempts: readonly (() => Promise<Found>)[], headStartMs: number): Promise<Found> {
    const begun: Promise<Found>[] = [];
    for (const attempt of attempts) {
      const found = attempt();
      begun.push(found);
      const early = await Promise.race([found, this.#clock.sleep(headStartMs)]).catch(() => null);
      if (early) return early;
    }
    return Promise.any(begun).catch((cause: AggregateError) => {
      cause.errors.forEach(this.#warnOfMissing);
      const write = (cause.errors as readonly DriverError[]).find(
        ({ errno }) => errno === ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION,
      );
      if (write !== undefined)
        throw new InvalidInput(`read() cannot run this statement: ${NOT_A_READ}`, { cause: write });
      const text = `All ${attempts.length} read attempts failed. Retry the read`;
      throw cause.errors.find(isRefusal) ?? new Unavailable(text, { cause });
    });
  }
}

interface AsOf extends Omit<Found, 'rows'> {
  readonly latest: Position;
  /** Whether the read must fail on a member that has not reached `position`. */
  readonly isNeeded: boolean;
}

const POSITION = `SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ${CATCH_UP_S}) AS isLate,
  @@global.gtid_executed AS executed`;

/**
 * The replication position that was last read on each connection. A member can restart with less
 * data, which would make a position cached per member wrong. Caching per connection is safe,
 * because a restart closes all connections.
 */
const reported = new WeakMap<object, Position>();

/**
 * Runs a query on one member, and returns the rows with the member's replication position. The
 * position is read before the query runs, so the rows reflect every write up to that position.
 */
async function readFrom(
  pool: MemberPool,
  { sql, values, signal }: Question,
  { position, latest, isNeeded, source }: AsOf,
): Promise<Found> {
  const { epoch, serverUuid } = position;
  const limits = { deadlineMs: READ_MS, ...(signal && { signal }) };
  const found = await pool.lend(limits, async (session) => {
    const known = reported.get(session);
    if (known?.epoch === epoch && comparePositions(known, latest) >= 0) {
      const { sets } = await session.send(sql, values);
      return { rows: sets.at(-1) ?? [], position: known, source };
    }
    const { sets } = await session.send(`${POSITION}; ${sql}`, [gtidOf(position), ...values]);
    const { isLate, executed } = sets[0]?.[0] ?? {};
    const n = Math.max(position.n, highestNumber(String(executed), serverUuid));
    const tagged = countTaggedIn(String(executed), serverUuid);
    const reached = withTagged({ epoch, serverUuid, n }, tagged);
    // The query above waits only for untagged GTIDs. It cannot wait for tagged GTIDs, because a
    // replication position has only their count, not the GTIDs themselves. So a member with too few
    // tagged GTIDs is immediately treated as lagging.
    if (Number(isLate) === 0 && tagged >= (position.tagged ?? 0)) reported.set(session, reached);
    else if (isNeeded) return undefined;
    return { rows: sets.slice(1).at(-1) ?? [], position: reached, source };
  });
  // Throw outside the `lend` callback, because an error inside it would close a healthy connection.
  if (!found) throw new Error(`${pool.member.name} has not applied ${gtidOf(position)} yet`);
  return found;
}
