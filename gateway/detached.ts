import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../mysql-client/connections.ts';
import type { Topology } from '../mysql-client/topology.ts';

/** Sessions that are waiting have a new primary to themselves for so long. */
const HEAD_START_MS = 250;
/** The pause after a move, as a multiple of its duration. The pace thus follows the member's load. */
const PAUSE_FACTOR = 2;
/** For a move, and for the pause after it. */
const MAX_WAIT_MS = 500;

/** An idle session that has lost its connection to a member. */
export interface Detached {
  /** Whether that member still serves clients. Never rejects. */
  readonly isMemberServing: () => Promise<boolean>;
  /** It does not, so it has not closed the connection for a `KILL`. */
  readonly memberHasFailed: () => void;
  /** Moves the session, or ends it. Never rejects. */
  readonly move: () => Promise<void>;
}

/**
 * Moves idle sessions slowly, one after the other, unless their next command does so first. They cannot
 * stay detached: an administrator must see them, and a changed password would close them.
 */
export class DetachedSessions {
  readonly #topology: Topology;
  readonly #isPaused: () => boolean;
  readonly #waiting = new Set<Detached>();
  /** By member, the sessions for its next probe. */
  readonly #unexplained = new Map<string, Detached[]>();
  #isMoving = false;
  #reconnecting = 0;

  constructor(topology: Topology, isPaused: () => boolean) {
    this.#topology = topology;
    this.#isPaused = isPaused;
  }

  /** Whether a `KILL` could miss a session, because no member has its marks. */
  get exist(): boolean {
    return this.#waiting.size + this.#reconnecting > 0;
  }

  /** Counts a session, idle or not, for as long as it logs in and restores its marks. */
  reconnecting(): Disposable {
    this.#reconnecting += 1;
    return { [Symbol.dispose]: () => void (this.#reconnecting -= 1) };
  }

  /** They still queue behind all other logins. */
  moveAtOnce(): void {
    for (const session of this.#waiting) void session.move();
    this.#waiting.clear();
  }

  /** @param closedBy the member, unless the gateway itself has closed the connection */
  add(session: Detached, closedBy: Member | undefined): void {
    this.#waiting.add(session);
    if (!this.#isMoving) void this.#moveAll();
    if (closedBy === undefined) return;
    const next = this.#unexplained.get(closedBy.name);
    if (next === undefined) void this.#probe(closedBy, [session]);
    else next.push(session);
  }

  /** It has moved or ended. */
  delete(session: Detached): void {
    this.#waiting.delete(session);
  }

  /** A killed session must end now, or a later failover would revive it. One probe serves many. */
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
    // The iteration includes what is added meanwhile.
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
