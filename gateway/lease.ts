import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { MAX_GATEWAYS } from '../common/names.ts';
import type { Session } from '../mysql-client/connections.ts';
import type { Log } from '../mysql-client/log.ts';
import type { Primary, Topology } from '../mysql-client/topology.ts';
import { errnoOf, runOn, untilChange, whilePrimary } from './primary.ts';
import { ACQUIRE_LEASE, ALIVE_LOCK, LEASE_TABLE, REVOKE_LEASE } from './procedures/leases.ts';
import { ERRNO } from './protocol/constants.ts';

const HEARTBEAT_MS = 500;
/** The primary then closes the connection, which frees its lock. */
const SILENT_SECONDS = 4;
/** A process whose lock is free at so many heartbeats in a row is lost. Until then, it can reconnect. */
const GRACE_HEARTBEATS = 6;
/** What has interrupted this gateway, such as a failover, may delay the others too. */
const FIRST_HEARTBEATS = 8;
/** A busy primary is slow, and giving up frees the lock. */
const QUERY_MS = 30_000;

/** With a process's ID, the named lock that it holds while each of its sessions is on a member. */
const SETTLED_LOCK = 'holdfast.settled.';

const hold = (lock: string): string =>
  `IF(IS_USED_LOCK('${lock}') <=> CONNECTION_ID(), 1, GET_LOCK('${lock}', 0))`;
const without = (lock: string): string =>
  `SELECT process, slot FROM ${LEASE_TABLE} WHERE IS_FREE_LOCK(CONCAT('${lock}', process))`;

interface Options {
  readonly topology: Topology;
  readonly index: number;
  readonly log: Log;
}

/**
 * Shows the primary that this process is alive, and kills the sessions of gateways that are not. A
 * lost machine closes no connection, so they would keep their locks for hours.
 */
export class Lease {
  /** Marks the sessions of this process. */
  readonly process: string = randomBytes(8).toString('hex');
  readonly #options: Options;
  readonly #isSettled: () => boolean;
  #reconnect: (() => void) | undefined;
  #isRevoking = false;

  /** Sends heartbeats from now on. @param isSettled whether each session is on a member */
  constructor(options: Options, isSettled: () => boolean) {
    [this.#options, this.#isSettled] = [options, isSettled];
    void this.#run();
  }

  /** @returns false while a global read lock prevents it. @throws as {@link runOn} */
  async acquire(primary: Primary): Promise<boolean> {
    const { index } = this.#options;
    try {
      await this.#call(primary, `${ACQUIRE_LEASE}(${primary.epoch}, '${this.process}', ${index})`);
      return true;
    } catch (error) {
      if (errnoOf(error) === ERRNO.lockWaitTimeout) return false;
      throw error;
    }
  }

  /** After a partition, TCP can take minutes to report that the heartbeats' connection is closed. */
  wasRevoked(): void {
    this.#options.log.warn(
      {},
      "The primary did not hear from this gateway, and has ended its sessions. Check the gateway's network and CPU",
    );
    this.#reconnect?.();
  }

  /** Whether a gateway may have sessions that are on no member. @throws as {@link runOn} */
  async isMovingSessions(index: number, primary: Primary): Promise<boolean> {
    if (index === this.#options.index) return !this.#isSettled();
    const { sets } = await runOn(this.#options.topology, primary, without(SETTLED_LOCK));
    return sets.flat().some(({ slot }) => Number(slot) % MAX_GATEWAYS === index);
  }

  async #run(): Promise<never> {
    const { topology } = this.#options;
    for (;;) {
      const primary = topology.primary();
      if (primary !== undefined) await this.#connect(primary).catch(() => undefined);
      if (topology.primary() === primary) await untilChange(topology, HEARTBEAT_MS);
    }
  }

  /** It always rejects, so the pool closes the connection. */
  async #connect(primary: Primary): Promise<never> {
    using current = whilePrimary(this.#options.topology, primary);
    using timeout = setTimeout(current.abort, QUERY_MS);
    this.#reconnect = current.abort;
    return await primary.writes.use(current.signal, async (session) => {
      await session.send(`SET wait_timeout = ${SILENT_SECONDS}`);
      let missed = new Map<string, number>();
      for (let count = 0; ; count += 1) {
        const absent = await this.#heartbeat(session);
        if (count >= FIRST_HEARTBEATS)
          missed = new Map(absent.map((process) => [process, (missed.get(process) ?? 0) + 1]));
        for (const [process, times] of missed)
          if (times >= GRACE_HEARTBEATS) void this.#revoke(primary, process);
        await sleep(HEARTBEAT_MS, undefined, { signal: current.signal });
        timeout.refresh();
      }
    });
  }

  /** @returns the processes that have a lease, but not their lock */
  async #heartbeat(session: Session): Promise<readonly string[]> {
    const lock = SETTLED_LOCK + this.process;
    const settled = this.#isSettled() ? hold(lock) : `RELEASE_LOCK('${lock}')`;
    const { sets } = await session.send(
      `DO ${hold(ALIVE_LOCK + this.process)}, ${settled}; ${without(ALIVE_LOCK)}`,
    );
    return sets.flat().map(({ process }) => String(process));
  }

  /** Never rejects. The next heartbeat repeats it if necessary. */
  async #revoke(primary: Primary, process: string): Promise<void> {
    const { log } = this.#options;
    if (this.#isRevoking) return;
    this.#isRevoking = true;
    try {
      await this.#call(primary, `${REVOKE_LEASE}(${primary.epoch}, '${process}')`);
      log.info({ process }, 'Ended the sessions of a gateway that has stopped or is unreachable');
    } catch (error) {
      const { message: cause } = error as Error;
      log.warn({ process, cause }, 'Ending the sessions of a lost gateway failed; retrying');
    }
    this.#isRevoking = false;
  }

  async #call(primary: Primary, procedure: string): Promise<void> {
    using current = whilePrimary(this.#options.topology, primary);
    const sql = `SET @wait = @@lock_wait_timeout, lock_wait_timeout = 1; CALL ${procedure};
      SET lock_wait_timeout = @wait`;
    await primary.writes.run(sql, [], { deadlineMs: QUERY_MS, signal: current.signal });
  }
}
