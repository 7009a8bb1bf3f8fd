import { setFlagsFromString } from 'node:v8';

/** A simulated process, which can be running, frozen or dead. */
export interface Process {
  readonly name: string;
  alive: boolean;
  /** When the process was frozen (simulated ms), or undefined while it runs. */
  pausedAt: number | undefined;
  /** The events that became due while the process was frozen. */
  readonly backlog: Entry[];
  /**
   * Whether the process uses promises, so that microtasks must run after each of its events. The
   * models of mysqld and the kernel use only callbacks.
   */
  readonly hasPromises: boolean;
}

/** A scheduled event. */
export interface Entry {
  time: number;
  readonly kind: 'timer' | 'packet';
  readonly process: Process | undefined;
  /** The event's callback, or undefined once it is canceled. */
  call: (() => void) | undefined;
}

/** Creates a running process whose code uses promises. */
export const newProcess = (name: string): Process => ({
  name,
  alive: true,
  pausedAt: undefined,
  backlog: [],
  hasPromises: true,
});

/** Creates a running process whose code uses only callbacks. */
export const newModel = (name: string): Process => ({ ...newProcess(name), hasPromises: false });

/** The kernel, which handles connection attempts even when no server is running. */
export const KERNEL = newModel('kernel');

setFlagsFromString('--allow-natives-syntax');
/**
 * Runs all pending promise callbacks now, as Node.js does after each callback. That lets a whole
 * schedule run synchronously.
 */
// oxlint-disable-next-line typescript/no-implied-eval -- the syntax is V8's alone
const settlePromises = new Function('%PerformMicrotaskCheckpoint()') as () => void;

/** The simulated clock and its event queue. Must not be stepped from a promise callback. */
export class Timeline {
  now = 0;
  /**
   * Whether the microtask queue must be drained. Simulated components that use callbacks instead of
   * promises set this flag when they may have settled a promise. Without the flag, the queue would
   * have to be drained after every simulation step, which is too slow.
   */
  unsettled = false;
  /** Sorted by descending time, so that the next event is the last element. */
  readonly #entries: Entry[] = [];

  /**
   * Schedules a callback after `ms`. If `process` is given, the callback runs only while that
   * process is alive and not frozen.
   */
  after(ms: number, call: () => void, process?: Process, kind: Entry['kind'] = 'timer'): Entry {
    const entry: Entry = { time: this.now + Math.max(0, ms), kind, process, call };
    this.#add(entry);
    return entry;
  }

  /**
   * Runs the next event.
   * @returns false if no event is due by `until`
   */
  step(until: number): boolean {
    const entry = this.#entries.at(-1);
    if (entry === undefined || entry.time > until) {
      this.now = Math.max(this.now, until);
      return false;
    }
    this.#entries.pop();
    const { call, process } = entry;
    if (call === undefined || process?.alive === false) return true;
    if (process?.pausedAt !== undefined) {
      process.backlog.push(entry);
      return true;
    }
    this.now = entry.time;
    call();
    if (this.unsettled || process?.hasPromises !== false) settlePromises();
    this.unsettled = false;
    return true;
  }

  /** Freezes a process. Its events are deferred until it resumes. */
  pause(process: Process): void {
    process.pausedAt ??= this.now;
  }

  /**
   * Resumes a frozen process unless it is dead. Overdue timers fire before received packets are
   * handled, as in a real event loop.
   */
  resume(process: Process): void {
    if (process.pausedAt === undefined || !process.alive) return;
    process.pausedAt = undefined;
    const waiting = process.backlog.splice(0);
    for (const kind of ['timer', 'packet'] as const) {
      for (const entry of waiting.filter((one) => one.kind === kind)) {
        entry.time = this.now;
        this.#add(entry);
      }
    }
  }

  /** Inserts an event so that it runs after existing events with the same time. */
  #add(entry: Entry): void {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#entries[middle]?.time ?? 0) > entry.time) low = middle + 1;
      else high = middle;
    }
    this.#entries.splice(low, 0, entry);
  }
}
