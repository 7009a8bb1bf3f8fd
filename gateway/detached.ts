import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../mysql-client/connections.ts';
import type { Topology } from '../mysql-client/topology.ts';

/** Idle sessions stay off a new primary for this long, so that waiting sessions reconnect first. */
const HEAD_START_MS = 250;
/**
 * The pause after reconnecting an idle session, as a multiple of the time that it took. The pace
 * thus follows the member's load.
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
 * Reconnects idle sessions slowly, one at a time, unless a session's next command reconnects it
 * first. They cannot stay detached: an administrator must be able to see them, and a password
 * change would close them.
 */
export class DetachedSessions {
  readonly #topology: Topology;
  readonly #isPaused: () => boolean;
  readonly #waiting = new Set<Detached>();
  /** For each member, the sessions that wait for the next probe to show why they were closed. */
  readonly #unexplained = new Map<string, Detached[]>();
  #isMoving = false;
  #reconnecting = 0;

  constructor(topology: Topology, isPaused: () => boolean) {
    this.#topology = topology;
    this.#isPaused = isPaused;
  }

  /** Whether any session is detached or reconnecting, so that a `KILL` could not find it. */
  get exist(): boolean {
    return this.#waiting.size + this.#reconnecting > 0;
  }

  /** Counts a session as reconnecting while it logs in and restores its marker variables. */
  reconnecting(): Disposable {
    this.#reconnecting += 1;
    return { [Symbol.dispose]: () => void (this.#reconnecting -= 1) };
  }

  /** Moves all detached sessions without pauses. They still queue behind all other logins. */
  moveAtOnce(): void {
    for (const session of this.#waiting) void session.move();
    this.#waiting.clear();
  }

  /** @param closedBy the member that closed the connection, or undefined if the gateway did */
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
   * Checks whether the member failed or killed the sessions, with one probe for many sessions. A
   * killed session must end now, or a later failover would revive it.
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
