import { randomBytes } from 'node:crypto';
import { unlessAborted } from '../../common/mysql-client/async.ts';
import type { Row, Session } from '../../common/mysql-client/connections/connections.ts';
import type { Log } from '../../common/mysql-client/log.ts';
import { msUntilTick } from '../../common/mysql-client/topology/pace.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { ALIVE_LOCK, EMPTY_LOCK, LEASE_TABLE } from '../../common/names.ts';
import { ANNOUNCER, listenerLock, type Announcements } from '../catalog/announcements.ts';
import { errnoOf, runOn, untilChange, whilePrimary } from '../members/primary.ts';
import { ACQUIRE_LEASE, REVOKE_LEASE } from '../procedures/leases.ts';
import { ERRNO } from '../protocol/constants.ts';
import type { DetachedSessions } from './detached.ts';

export const HEARTBEAT_MS = 500;
/**
 * The interval while no gateway has sessions. A gateway that gets its first session and then falls
 * silent keeps its liveness lock for at least this long, so its loss is noticed no later.
 */
const EMPTY_HEARTBEAT_MS = 2000;
/**
 * After this long without a heartbeat, the primary closes the gateway's heartbeat connection. That
 * frees the named lock that shows that the gateway is alive (its liveness lock).
 */
const SILENT_SECONDS = 4;
/**
 * Another gateway is considered dead when this many consecutive heartbeats find that it does not
 * hold its ALIVE_LOCK. The delay gives that gateway time to reconnect.
 */
const GRACE_HEARTBEATS = 6;
/**
 * After connecting to the primary, this gateway waits this many heartbeats before it counts other
 * gateways as absent. After a shared outage, such as a failover, the other gateways may still be
 * reconnecting.
 */
const FIRST_HEARTBEATS = 8;
/**
 * The timeout for lease and heartbeat queries. It is long, because a busy primary responds slowly.
 * A timeout closes the heartbeat connection, and so frees the named lock that tells other gateways
 * that this one is alive.
 */
const QUERY_MS = 30_000;

/**
 * The name prefix of a lock that a gateway holds while all its sessions are connected to a member.
 * The full name ends with the ID of the gateway process.
 */
const SETTLED_LOCK = 'holdfast.settled.';
/** The named lock that a gateway holds while a `KILL` waits for all sessions to reconnect. */
const HURRY_LOCK = 'holdfast.hurry';

const hold = (lock: string, isHeld = true): string =>
  isHeld
    ? `IF(IS_USED_LOCK('${lock}') <=> CONNECTION_ID(), 1, GET_LOCK('${lock}', 0))`
    : `RELEASE_LOCK('${lock}')`;
const without = (lock: string): string =>
  `SELECT process, lease FROM ${LEASE_TABLE} WHERE IS_FREE_LOCK(CONCAT('${lock}', process))`;
/** The leases of the gateways that may have sessions. A dead gateway holds neither lock. */
const SERVING = `SELECT process, lease, IS_FREE_LOCK(CONCAT('${ALIVE_LOCK}', process)) AS isAbsent
  FROM ${LEASE_TABLE} WHERE IS_FREE_LOCK(CONCAT('${EMPTY_LOCK}', process))`;

interface Options {
  readonly topology: Topology;
  readonly index: number;
  readonly log: Log;
  readonly announcements: Announcements;
}

/**
 * Sends heartbeats to the primary, and kills the sessions of gateways whose heartbeats have
 * stopped. When a gateway's machine fails, its connections are not closed, so the sessions would
 * otherwise keep their locks for hours.
 */
export class Lease {
  /** A random ID of this gateway process. The gateway marks its MySQL sessions with this ID. */
  readonly process: string = randomBytes(8).toString('hex');
  readonly #options: Options;
  readonly #detached: DetachedSessions;
  readonly #haveSessions: () => boolean;
  /** Defined while this gateway holds its EMPTY_LOCK. */
  #onSession: ((event: 'session') => void) | undefined;
  #reconnect: (() => void) | undefined;
  #isHurrying = false;

  /** Starts sending heartbeats. */
  constructor(options: Options, detached: DetachedSessions, haveSessions: () => boolean) {
    this.#options = options;
    this.#detached = detached;
    this.#haveSessions = haveSessions;
    void this.#run();
  }

  /** Tells the other gateways without delay that this one has sessions. */
  announceSessions(): void {
    this.#onSession?.('session');
  }

  /**
   * Registers this gateway process in the lease table on the primary.
   * @returns false while a global read lock blocks the write
   * @throws the same errors as {@link runOn}
   */
  async acquire(primary: Primary): Promise<boolean> {
    const { topology, index } = this.#options;
    using current = whilePrimary(topology, primary);
    const sql = `SET @wait = @@lock_wait_timeout, lock_wait_timeout = 1;
      CALL ${ACQUIRE_LEASE}(${primary.epoch}, '${this.process}', ${index});
      SET lock_wait_timeout = @wait`;
    try {
      await primary.writes.run(sql, [], { deadlineMs: QUERY_MS, signal: current.signal });
      return true;
    } catch (error) {
      if (errnoOf(error) === ERRNO.lockWaitTimeout) return false;
      throw error;
    }
  }

  /**
   * Reopens the heartbeat connection after this gateway's lease was revoked. Waiting for the old
   * connection to fail would be too slow: after a network partition, TCP can take minutes to report
   * the failure.
   */
  wasRevoked(): void {
    this.#options.log.warn(
      {},
      "The primary did not hear from this gateway, and has ended its sessions. Check the gateway's network and CPU",
    );
    this.#reconnect?.();
  }

  /**
   * Whether every session of every gateway is connected to a member.
   * @throws the same errors as {@link runOn}
   */
  async areAllSettled(primary: Primary): Promise<boolean> {
    if (this.#detached.exist) return false;
    const { sets } = await runOn(this.#options.topology, primary, without(SETTLED_LOCK));
    return sets.flat().every(({ process }) => process === this.process);
  }

  /**
   * Asks all gateways to reconnect their idle sessions to MySQL now. The request expires after one
   * heartbeat, so call this method repeatedly while waiting for those sessions.
   */
  hurry(): void {
    this.#isHurrying = true;
  }

  async #run(): Promise<never> {
    const { topology } = this.#options;
    for (;;) {
      const primary = topology.primary();
      if (primary !== undefined) await this.#connect(primary).catch(() => undefined);
      if (topology.primary() === primary) await untilChange(topology, HEARTBEAT_MS);
    }
  }

  /**
   * Sends heartbeats until an error occurs. The error is always rethrown, so that the pool closes
   * the connection instead of reusing it.
   */
  async #connect(primary: Primary): Promise<never> {
    using current = whilePrimary(this.#options.topology, primary);
    using timeout = setTimeout(current.abort, QUERY_MS);
    this.#reconnect = current.abort;
    return await primary.writes.use(current.signal, async (session) => {
      await session.send(`SET wait_timeout = ${SILENT_SECONDS}, lock_wait_timeout = 1`);
      const onAnnouncer = this.#options.announcements.listenOn(session);
      let missed = new Map<unknown, number>();
      for (let count = 0; ; count += 1) {
        const firstSession = Promise.withResolvers<'session'>();
        const isEmpty = !this.#haveSessions();
        this.#onSession = isEmpty ? firstSession.resolve : undefined;
        const serving = await this.#heartbeat(session, isEmpty, onAnnouncer);
        const absent = serving?.filter(({ isAbsent }) => isAbsent === 1) ?? [];
        if (count >= FIRST_HEARTBEATS)
          missed = new Map(absent.map(({ lease }) => [lease, (missed.get(lease) ?? 0) + 1]));
        const lost = absent.find(({ lease }) => (missed.get(lease) ?? 0) >= GRACE_HEARTBEATS);
        if (lost !== undefined) await this.#revoke(session, primary, String(lost['process']));
        const mayRest = isEmpty && serving?.length === 0 && count >= FIRST_HEARTBEATS;
        const { promise: due, resolve } = Promise.withResolvers<void>();
        using _ = setTimeout(resolve, mayRest ? msUntilTick(EMPTY_HEARTBEAT_MS) : HEARTBEAT_MS);
        const event = await unlessAborted(
          Promise.race([due, firstSession.promise]),
          current.signal,
        );
        // Absences are counted in heartbeats, so a session must not bring those forward.
        if (event === 'session' && !mayRest) {
          await session.send(`DO ${hold(EMPTY_LOCK + this.process, false)}`);
          await unlessAborted(due, current.signal);
        }
        timeout.refresh();
      }
    });
  }

  /**
   * Renews this gateway's named locks.
   * @returns the rows of {@link SERVING}, or undefined if the lease table is locked
   */
  async #heartbeat(
    session: Session,
    isEmpty: boolean,
    onAnnouncer: (announcer: unknown) => void,
  ): Promise<readonly Row[] | undefined> {
    const locks = [
      hold(ALIVE_LOCK + this.process),
      hold(EMPTY_LOCK + this.process, isEmpty),
      hold(SETTLED_LOCK + this.process, !this.#detached.exist),
      hold(HURRY_LOCK, this.#isHurrying),
      hold(listenerLock(this.#options.index)),
    ];
    this.#isHurrying = false;
    const sql = `SELECT ${locks.join()}, IS_FREE_LOCK('${HURRY_LOCK}') AS isCalm, ${ANNOUNCER}; ${SERVING}`;
    // A lock wait timeout on the lease table must not close the heartbeat connection.
    const { sets } = await session.send(sql).catch((error: unknown) => {
      if (errnoOf(error) !== ERRNO.lockWaitTimeout) throw error;
      return { sets: [] };
    });
    if (sets[0]?.[0]?.['isCalm'] === 0) this.#detached.moveAtOnce();
    onAnnouncer(sets[0]?.[0]?.['announcer']);
    return sets[1];
  }

  /**
   * Revokes the lease of a gateway whose heartbeats have stopped, and kills that gateway's
   * sessions. Never throws: the next heartbeat retries if necessary.
   * @param session this gateway's heartbeat session. A new connection could fail, because the other
   * gateway's sessions may have used up `max_connections`.
   */
  async #revoke(session: Session, { epoch }: Primary, process: string): Promise<void> {
    const { log } = this.#options;
    try {
      const { sets } = await session.send(`CALL ${REVOKE_LEASE}(${epoch}, ?)`, [process]);
      log.info({ process }, 'Ended the sessions of a gateway that has stopped or is unreachable');
      for (const { survivor } of sets.flat())
        log.warn(
          { process },
          `Session ${String(survivor)} of a lost gateway has SYSTEM_USER. If the operator does not end it, use holdfast kill`,
        );
    } catch (error) {
      const { message: cause } = error as Error;
      log.warn({ process, cause }, 'Ending the sessions of a lost gateway failed; retrying');
    }
  }
}
