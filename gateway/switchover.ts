import { setTimeout as sleep } from 'node:timers/promises';
import { FINISH_MS, releaseMs } from '../common/mysql/switchover.ts';
import { gatewayLock, MEMBER_LOCK, SWITCHOVER_LOCK } from '../common/names.ts';
import type { Session } from '../mysql-client/connections.ts';
import type { Primary, Topology } from '../mysql-client/topology.ts';
import { isReplaced } from './primary.ts';

const POLL_MS = 100;
const DRAINING_POLL_MS = 5;
/**
 * The longest time that new transactions are held for a switchover, in case the operator or the
 * primary is frozen. It exceeds the operator's own wait for the gateways.
 */
const MAX_HOLD_MS = 5000;
/**
 * Idle sessions are disconnected ahead of a switchover only above this count, because the primary
 * closes a few sessions quickly by itself.
 */
const FEW_SESSIONS = 50;
const RELEASED_PER_POLL = 8;

/**
 * Whether a switchover is in progress. Any account can take a named lock, so the lock counts only
 * if the active operator's session holds it. `offline_mode` also counts: it closes the connections
 * one by one, and the hold must last until all are closed.
 */
const IS_ANNOUNCED = `SELECT IS_USED_LOCK('${SWITCHOVER_LOCK}') = IS_USED_LOCK('${MEMBER_LOCK}')
  OR @@offline_mode AS yes`;

/** The sessions on both ports of a gateway. */
export interface Sessions {
  readonly exist: () => boolean;
  /** Whether no session has a statement in flight or an open transaction. */
  readonly areQuiet: () => boolean;
  readonly writers: () => readonly { readonly releaseIfIdle: () => void }[];
}

/**
 * Drains a gateway before a switchover: new transactions wait, and open ones finish.
 * `operator/act/drain-gateways.ts` is the other side. Sessions that miss it are recovered as after
 * a crash, so no guarantee depends on it.
 */
export class SwitchoverDrain {
  /** Defined while new transactions must wait. */
  hold: Promise<void> | undefined;
  /**
   * True while idle sessions are leaving the primary, and should not reconnect in the background.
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

  /** Polls the primary for as long as there are sessions. Never rejects. */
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
      await sleep(POLL_MS);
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
   * Disconnects idle sessions while the primary still serves clients, because the primary would
   * close them one by one during the switchover.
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
