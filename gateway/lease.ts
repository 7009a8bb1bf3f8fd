import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { ALIVE_LOCK, LEASE_TABLE } from '../common/names.ts';
import type { Row, Session } from '../mysql-client/connections.ts';
import type { Log } from '../mysql-client/log.ts';
import type { Primary, Topology } from '../mysql-client/topology.ts';
import type { DetachedSessions } from './detached.ts';
import { errnoOf, runOn, untilChange, whilePrimary } from './primary.ts';
import { ACQUIRE_LEASE, REVOKE_LEASE } from './procedures/leases.ts';
import { ERRNO } from './protocol/constants.ts';

export const HEARTBEAT_MS = 500;
/** After this long without a heartbeat, the primary closes the connection, which frees its lock. */
const SILENT_SECONDS = 4;
/**
 * A gateway counts as lost when its lock is free at this many consecutive heartbeats. Until then,
 * it can reconnect.
 */
const GRACE_HEARTBEATS = 6;
/**
 * Absent gateways are ignored for this many heartbeats after connecting. Whatever interrupted this
 * gateway, such as a failover, may delay the others too.
 */
const FIRST_HEARTBEATS = 8;
/** A long timeout, because a busy primary is slow, and giving up would free this gateway's lock. */
const QUERY_MS = 30_000;

/**
 * The prefix of the named lock that a process holds while all its sessions are connected to a
 * member. The process's ID follows it.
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

interface Options {
  readonly topology: Topology;
  readonly index: number;
  readonly log: Log;
}

/**
 * Sends heartbeats to the primary, and kills the sessions of gateways whose heartbeats have
 * stopped. A lost machine does not close its connections, so its sessions would keep their locks
 * for hours.
 */
export class Lease {
  /** A random ID of this process, with which its sessions are marked. */
  readonly process: string = randomBytes(8).toString('hex');
  readonly #options: Options;
  readonly #detached: DetachedSessions;
  #reconnect: (() => void) | undefined;
  #isHurrying = false;

  /** Starts sending heartbeats. */
  constructor(options: Options, detached: DetachedSessions) {
    this.#options = options;
    this.#detached = detached;
    void this.#run();
  }

  /**
   * Registers this gateway process in the lease table on the primary.
   * @returns false while a global read lock blocks the write
   * @throws as {@link runOn}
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
   * Reopens the heartbeat connection after the lease was revoked. After a network partition, TCP
   * can take minutes to report that the old connection is closed.
   */
  wasRevoked(): void {
    this.#options.log.warn(
      {},
      "The primary did not hear from this gateway, and has ended its sessions. Check the gateway's network and CPU",
    );
    this.#reconnect?.();
  }

  /**
   * Whether the sessions of all gateways are connected to a member.
   * @throws as {@link runOn}
   */
  async areAllSettled(primary: Primary): Promise<boolean> {
    if (this.#detached.exist) return false;
    const { sets } = await runOn(this.#options.topology, primary, without(SETTLED_LOCK));
    return sets.flat().every(({ process }) => process === this.process);
  }

  /**
   * Signals all gateways to reconnect their idle sessions now. The signal lasts one heartbeat, so
   * callers must repeat it.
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

  /** Sends heartbeats until an error occurs. Always rejects, so the pool closes the connection. */
  async #connect(primary: Primary): Promise<never> {
    using current = whilePrimary(this.#options.topology, primary);
    using timeout = setTimeout(current.abort, QUERY_MS);
    this.#reconnect = current.abort;
    return await primary.writes.use(current.signal, async (session) => {
      await session.send(`SET wait_timeout = ${SILENT_SECONDS}, lock_wait_timeout = 1`);
      let missed = new Map<unknown, number>();
      for (let count = 0; ; count += 1) {
        const absent = await this.#heartbeat(session);
        if (count >= FIRST_HEARTBEATS)
          missed = new Map(absent.map(({ lease }) => [lease, (missed.get(lease) ?? 0) + 1]));
        const lost = absent.find(({ lease }) => (missed.get(lease) ?? 0) >= GRACE_HEARTBEATS);
        if (lost !== undefined) await this.#revoke(session, primary, String(lost['process']));
        await sleep(HEARTBEAT_MS, undefined, { signal: current.signal });
        timeout.refresh();
      }
    });
  }

  /**
   * Renews this gateway's named locks, and returns the leases of the gateways that do not hold
   * their liveness lock.
   */
  async #heartbeat(session: Session): Promise<readonly Row[]> {
    const locks = [
      hold(ALIVE_LOCK + this.process),
      hold(SETTLED_LOCK + this.process, !this.#detached.exist),
      hold(HURRY_LOCK, this.#isHurrying),
    ];
    this.#isHurrying = false;
    const sql = `SELECT ${locks.join()}, IS_FREE_LOCK('${HURRY_LOCK}') AS isCalm; ${without(ALIVE_LOCK)}`;
    // A lock wait timeout on the lease table must not close the heartbeat connection.
    const { sets } = await session.send(sql).catch((error: unknown) => {
      if (errnoOf(error) !== ERRNO.lockWaitTimeout) throw error;
      return { sets: [] };
    });
    if (sets[0]?.[0]?.['isCalm'] === 0) this.#detached.moveAtOnce();
    return sets[1] ?? [];
  }

  /**
   * Revokes a lost gateway's lease. Never rejects: the next heartbeat retries if necessary.
   * @param session the heartbeat session, since the lost sessions may have filled `max_connections`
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
