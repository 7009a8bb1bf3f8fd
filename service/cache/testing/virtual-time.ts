import { randomFrom } from '../../../common/values/random.ts';
import type { Clock } from '../../../mysql-client/index.ts';

interface Event {
  readonly at: number;
  /** Process in which it happens; held back while that is frozen. */
  readonly owner: string | undefined;
  readonly act: () => void;
}

/** Time that passes only from event to event, and processes that can be frozen and thawed. */
export class VirtualTime {
  readonly random: () => number;
  /** Sorted by time. */
  readonly #events: Event[] = [];
  /** What would have happened in each frozen process. */
  readonly #frozen = new Map<string | undefined, Event[]>();
  #now = 0;

  constructor(seed: number) {
    this.random = randomFrom(seed);
  }

  now(): number {
    return this.#now;
  }

  /** Lets something happen so many milliseconds from now, in a process or outside of all. */
  after(ms: number, act: () => void, owner?: string): void {
    const event = { at: this.#now + Math.max(0, ms), owner, act };
    // Many time-outs lie far ahead: a search from either end took a third of the whole test.
    let from = 0;
    let to = this.#events.length;
    while (from < to) {
      const middle = (from + to) >> 1;
      if ((this.#events[middle]?.at ?? 0) <= event.at) from = middle + 1;
      else to = middle;
    }
    this.#events.splice(from, 0, event);
  }

  /** A process's clock: goes on while the process is frozen, but nothing in it happens. */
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

  /** Runs all events up to a time; between two of them every promise settles that can. */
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

/** A message that takes time there and back. */
export interface Call<T> {
  /** The calling process. */
  readonly owner: string;
  /** What happens at the other end. */
  readonly act: () => Promise<T>;
  /** Milliseconds until the caller gives up; the message may still arrive later. */
  readonly timeoutMs: number;
}

/** Sends it. @throws what `act` throws, or an Error when no answer came in time */
export function call<T>(time: VirtualTime, { owner, act, timeoutMs }: Call<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const respond = (settle: () => void): void => time.after(way(time), settle, owner);
    const arrive = (): void =>
      void act().then(
        (result) => respond(() => resolve(result)),
        (error: unknown) => respond(() => reject(error)),
      );
    // A process can be frozen between deciding to send and sending.
    time.after(time.random() / 2, () => time.after(way(time), arrive), owner);
    time.after(timeoutMs, () => reject(new Error(`no answer within ${timeoutMs} ms`)), owner);
  });
}

/**
 * Mostly a millisecond, now and then up to half a second: a lost packet, a pause of either side.
 */
function way(time: VirtualTime): number {
  const chance = time.random();
  if (chance < 0.94) return time.random() * 2;
  return chance < 0.98 ? time.random() * 15 : time.random() * 500;
}
