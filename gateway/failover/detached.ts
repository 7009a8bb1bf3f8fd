import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../common/mysql-client/connections/connections.ts';
import type { Topology } from '../../common/mysql-client/topology/topology.ts';

/**
 * How long idle sessions wait before reconnecting to a new primary, so that sessions with a pending
 * command reconnect first.
 */
const HEAD_START_MS = 250;
/**
 * The pause after reconnecting an idle session, as a multiple of the reconnect's duration. A busy
 * member therefore gets reconnects at a slower rate.
 */
const PAUSE_FACTOR = 2;
/** Limits both the wait for one idle session to reconnect and the pause before the next. */
const MAX_WAIT_MS = 500;

/** An idle session that has lost its connection to a member. */
export interface Detached {
  /** Whether the session's old member still serves clients. Never rejects. */
  readonly isMemberServing: () => Promise<boolean>;
  /** Called if the member no longer serves clients, which means that the session was not killed. */
  readonly memberHasFailed: () => void;
  /** Reconnects the session to a member, or ends the session. Never rejects. */
  readonly move: () => Promise<void>;
}

/**
 * Reconnects idle sessions that have lost their connection to a member, slowly and one at a time. A
 * session whose client sends a command reconnects by itself.
 * Idle sessions must not stay disconnected, for two reasons. An administrator would not see them in
 * the process list. And if their account's password changed meanwhile, the gateway could no longer
 * log them in.
 */
export class DetachedSessions {
  readonly #topology: Topology;
  readonly #isPaused: () => boolean;
  readonly #waiting = new Set<Detached>();
  /**
   * For each member, the sessions whose connections closed for an unknown reason. The gateway tries
   * to log in to the member to find out whether the member failed or the sessions were ended with
   * KILL.
   */
  readonly #unexplained = new Map<string, Detached[]>();
  #isMoving = false;
  #reconnecting = 0;

  constructor(topology: Topology, isPaused: () => boolean) {
    this.#topology = topology;
    this.#isPaused = isPaused;
  }

  /**
   * Whether any session has lost its connection to a member, or is still reconnecting. A `KILL`
   * cannot find such a session.
   */
  get exist(): boolean {
    return this.#waiting.size + this.#reconnecting > 0;
  }

  /**
   * Counts a session as reconnecting until the returned object is disposed. The gateway finds the
   * target of a `KILL` by user variables, so it cannot find the session until the session has
   * logged in and set those variables again.
   */
  reconnecting(): Disposable {
    this.#reconnecting += 1;
    return { [Symbol.dispose]: () => void (this.#reconnecting -= 1) };
  }

  /**
   * Reconnects all disconnected idle sessions concurrently, instead of one at a time. In the
   * gateway's login queue for each member, idle sessions still wait behind all other logins.
   */
  moveAtOnce(): void {
    for (const session of this.#waiting) void session.move();
    this.#waiting.clear();
  }

  /**
   * Queues an idle session for reconnection.
   * @param closedBy the member that closed the connection, or undefined if the gateway closed it
   */
  add(session: Detached, closedBy: Member | undefined): void {
    this.#waiting.add(session);
    if (!this.#isMoving) void this.#moveAll();
    if (closedBy === undefined) return;
    const next = this.#unexplained.get(closedBy.name);
    if (next === undefined) void this.#probe(closedBy, [session]);
    else next.push(session);
  }

  /** Removes a session that has moved or ended. */
  delete(session: Detached): void {
    this.#waiting.delete(session);
  }

  /**
   * Finds out why sessions lost their connections: either the member failed, or the sessions were
   * ended with KILL. One test login answers that for many sessions. A killed session must be closed
   * now, or a later failover would reconnect it.
   */
  async #probe({ name }: Member, next: Detached[]): Promise<void> {
    this.#unexplained.set(name, next);
    while (next.length > 0) {
      const sessions = next.splice(0);
      const isServing = await sessions[0]?.isMemberServing();
      for (const session of sessions)
        if (isServing === true) void session.move();
        else session.memberHasFailed();
    }
    this.#unexplained.delete(name);
  }

  async #moveAll(): Promise<void> {
    this.#isMoving = true;
    let epoch: number | undefined;
    // The loop also visits sessions that are added while it runs.
    for (const session of this.#waiting) {
      while (this.#isPaused() || epoch === undefined || epoch !== this.#topology.primary()?.epoch) {
        epoch = this.#topology.primary()?.epoch;
        await sleep(HEAD_START_MS);
      }
      this.#waiting.delete(session);
      const beganAt = performance.now();
      await Promise.race([session.move(), sleep(MAX_WAIT_MS)]);
      await sleep(Math.min(PAUSE_FACTOR * (performance.now() - beganAt), MAX_WAIT_MS));
    }
    this.#isMoving = false;
  }
}
