import { setTimeout as sleep } from 'node:timers/promises';
import type { Session } from '../../common/mysql-client/connections/connections.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { FINISH_MS, releaseMs } from '../../common/mysql/switchover.ts';
import { gatewayLock, MEMBER_LOCK, SWITCHOVER_LOCK } from '../../common/names.ts';
import { isReplaced } from '../members/primary.ts';

const POLL_MS = 100;
const DRAINING_POLL_MS = 5;
/** While the sessions rest, the primary runs this many polls for each round trip. */
const POLLS_AT_REST = 40;
/**
 * The longest time that the gateway delays new transactions for a switchover, in case the operator
 * or the primary freezes. This is longer than the operator waits for the gateways' open
 * transactions to finish.
 */
const MAX_HOLD_MS = 5000;
/**
 * Before a switchover, the gateway disconnects idle sessions from the primary only if there are
 * more sessions than this. With fewer, the primary closes the connections quickly enough by itself.
 */
const FEW_SESSIONS = 50;
const RELEASED_PER_POLL = 8;

/**
 * Queries whether a switchover is in progress. The operator announces one by taking
 * SWITCHOVER_LOCK. Any account could take that lock, so the query checks that the same session
 * holds the operator's MEMBER_LOCK. The query also returns true in `offline_mode`, so that new
 * transactions keep waiting while MySQL closes the connections one by one.
 */
const ANNOUNCED = `IS_USED_LOCK('${SWITCHOVER_LOCK}') = IS_USED_LOCK('${MEMBER_LOCK}')
  OR @@offline_mode`;
const IS_ANNOUNCED = `SELECT ${ANNOUNCED} AS yes`;
/** Blocks until a switchover is announced, or for a few seconds. BENCHMARK serves as a loop. */
const UNTIL_ANNOUNCED = `DO BENCHMARK(${POLLS_AT_REST}, ${ANNOUNCED} OR SLEEP(${POLL_MS / 1000}))`;

/** The sessions on a gateway's read-write port and read-only port. */
export interface Sessions {
  readonly exist: () => boolean;
  /** Whether no session has a statement in flight or an open transaction. */
  readonly areQuiet: () => boolean;
  /** Whether they have been quiet for some seconds. */
  readonly areResting: () => boolean;
  readonly writers: () => readonly { readonly releaseIfIdle: () => void }[];
}

/**
 * Drains a gateway before a switchover: new transactions wait, and open ones finish. The operator's
 * part is in `operator/act/drain-gateways.ts`. Draining is only an optimization: if a transaction
 * does not finish in time, the gateway recovers the session as if the primary had crashed.
 */
export class SwitchoverDrain {
  /** Defined while new transactions must wait. */
  hold: Promise<void> | undefined;
  /**
   * True while idle sessions are being disconnected from the primary. Those sessions should not
   * reconnect in the background.
   */
  isReleasing = false;
  readonly #topology: Topology;
  readonly #lock: string;
  readonly #sessions: Sessions;
  #isWatching = false;
  #release: (() => void) | undefined;

  constructor(topology: Topology, index: number, sessions: Sessions) {
    [this.#topology, this.#lock, this.#sessions] = [topology, gatewayLock(index), sessions];
  }

  /**
   * Polls the primary for an announced switchover, as long as the gateway has sessions. Never
   * rejects.
   */
  async watch(): Promise<void> {
    if (this.#isWatching) return;
    this.#isWatching = true;
    while (this.#sessions.exist()) {
      const primary = this.#topology.primary();
      if (primary !== undefined) await this.#watchPrimary(primary);
      await sleep(POLL_MS);
    }
    this.#release?.();
    this.#isWatching = false;
  }

  async #watchPrimary(primary: Primary): Promise<void> {
    const replaced = new AbortController();
    const stopWatching = this.#topology.onChange(() => {
      if (this.#topology.primary() !== primary) replaced.abort();
    });
    // Errors need no cleanup: the pool closes the connection, which frees this gateway's named
    // lock.
    await primary.writes
      .use(replaced.signal, (session) => this.#poll(session, primary))
      .catch(() => undefined);
    stopWatching();
    this.isReleasing = false;
  }

  async #poll(session: Session, { epoch }: Primary): Promise<void> {
    const isAnnounced = async (): Promise<boolean> =>
      Number((await session.send(IS_ANNOUNCED)).sets[0]?.[0]?.['yes']) === 1;
    const unlock = `DO RELEASE_LOCK('${this.#lock}')`;
    await session.send(`DO GET_LOCK('${this.#lock}', 0)`);
    while (!(await isAnnounced())) {
      this.#release?.();
      if (!this.#sessions.exist()) return void (await session.send(unlock));
      await (this.#sessions.areResting() ? session.send(UNTIL_ANNOUNCED) : sleep(POLL_MS));
    }
    await this.#releaseIdle(isAnnounced);
    if (this.hold === undefined) this.#beginHold(epoch);
    const endsAt = performance.now() + FINISH_MS;
    for (let isLocked = true; await isAnnounced();) {
      if (isLocked && (this.#sessions.areQuiet() || performance.now() > endsAt)) {
        await session.send(unlock);
        isLocked = false;
      }
      await sleep(this.hold === undefined ? POLL_MS : DRAINING_POLL_MS);
    }
    this.#release?.();
    return void (await session.send(unlock));
  }

  /**
   * Closes the idle sessions' connections to the primary while the primary still serves clients.
   * Otherwise, the primary would close them one by one during the switchover, which takes time.
   */
  async #releaseIdle(isAnnounced: () => Promise<boolean>): Promise<void> {
    const sessions = [...this.#sessions.writers()];
    const endsAt = performance.now() + releaseMs(sessions.length);
    this.isReleasing = true;
    while (sessions.length > FEW_SESSIONS && performance.now() < endsAt && (await isAnnounced())) {
      for (const session of sessions.splice(0, RELEASED_PER_POLL)) session.releaseIfIdle();
      await sleep(DRAINING_POLL_MS);
    }
  }

  #beginHold(epoch: number): void {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(() => this.#release?.(), MAX_HOLD_MS);
    const stopWatching = this.#topology.onChange(() => {
      if (isReplaced(this.#topology, epoch)) this.#release?.();
    });
    this.hold = promise;
    this.#release = () => {
      clearTimeout(timer);
      stopWatching();
      this.hold = undefined;
      this.#release = undefined;
      resolve();
    };
  }
}
