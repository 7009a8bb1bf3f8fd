import type { Clock } from '../../../common/mysql-client/index.ts';
import { randomFrom } from '../../../common/values/random.ts';

interface Event {
  readonly at: number;
  /** The process in which the event runs. The event is deferred while that process is frozen. */
  readonly owner: string | undefined;
  readonly act: () => void;
}

/**
 * A discrete-event scheduler with a virtual clock, and processes that can be frozen and resumed.
 */
export class VirtualTime {
  readonly random: () => number;
  /** Sorted by time. */
  readonly #events: Event[] = [];
  /** The deferred events of each frozen process. */
  readonly #frozen = new Map<string | undefined, Event[]>();
  #now = 0;

  constructor(seed: number) {
    this.random = randomFrom(seed);
  }

  now(): number {
    return this.#now;
  }

  /** Schedules an event `ms` milliseconds from now, optionally in the process `owner`. */
  after(ms: number, act: () => void, owner?: string): void {
    const event = { at: this.#now + Math.max(0, ms), owner, act };
    // Binary search: with many timeouts far ahead, a linear search takes a third of the test's
    // time.
    let from = 0;
    let to = this.#events.length;
    while (from < to) {
      const middle = (from + to) >> 1;
      if ((this.#events[middle]?.at ?? 0) <= event.at) from = middle + 1;
      else to = middle;
    }
    this.#events.splice(from, 0, event);
  }

  /** A process's clock. It keeps advancing while the process is frozen, but no timer fires. */
  clockOf(owner: string): Clock {
    const sleep: Clock['sleep'] = (ms, signal) =>
      new Promise((resolve, reject) => {
        signal?.addEventListener('abort', () => reject(signal.reason), { once: true });
        this.after(ms, resolve, owner);
      });
    return { now: () => this.#now, sleep };
  }

  freeze(owner: string): void {
    if (!this.#frozen.has(owner)) this.#frozen.set(owner, []);
  }

  thaw(owner: string): void {
    const held = this.#frozen.get(owner) ?? [];
    this.#frozen.delete(owner);
    for (const { act } of held) this.after(0, act, owner);
  }

  /** Runs all events up to a time, and drains the microtask queue after each. */
  async runUntil(time: number): Promise<void> {
    while ((this.#events[0]?.at ?? Infinity) <= time) {
      const event = this.#events.shift() as Event;
      this.#now = event.at;
      const held = this.#frozen.get(event.owner);
      if (held === undefined) event.act();
      else held.push(event);
      await new Promise((resolve) => setImmediate(resolve));
    }
    this.#now = time;
  }
}

/** A simulated remote call, with network latency in both directions. */
export interface Call<T> {
  /** The calling process. */
  readonly owner: string;
  /** The handler on the remote side. */
  readonly act: () => Promise<T>;
  /** Milliseconds until the caller gives up; the message may still arrive later. */
  readonly timeoutMs: number;
}

/**
 * Makes a simulated remote call.
 * @throws the error from `act`, or an Error on timeout
 */
export function call<T>(time: VirtualTime, { owner, act, timeoutMs }: Call<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const respond = (settle: () => void): void => time.after(way(time), settle, owner);
    const arrive = (): void =>
      void act().then(
        (result) => respond(() => resolve(result)),
        (error: unknown) => respond(() => reject(error)),
      );
    // Send in a separate event, so that the caller can be frozen between deciding to send and
    // sending.
    time.after(time.random() / 2, () => time.after(way(time), arrive), owner);
    time.after(timeoutMs, () => reject(new Error(`no response within ${timeoutMs} ms`)), owner);
  });
}

/**
 * A random one-way latency: usually about a millisecond, and occasionally up to half a second to
 * model packet loss or a stall.
 */
function way(time: VirtualTime): number {
  const chance = time.random();
  if (chance < 0.94) return time.random() * 2;
  return chance < 0.98 ? time.random() * 15 : time.random() * 500;
}
