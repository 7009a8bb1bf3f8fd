/** Something that runs, may stand still for a while, and may be dead. */
export interface Process {
  readonly name: string;
  alive: boolean;
  /** Since when it stands still, ms; undefined while it runs. */
  pausedAt: number | undefined;
  /** What would have happened in it while it stood still. */
  readonly backlog: Entry[];
  /**
   * Code with promises runs in it; mysqld and the kernels of the machines are models without any.
   */
  readonly hasPromises: boolean;
}

/** Something that will happen. */
export interface Entry {
  time: number;
  readonly kind: 'timer' | 'packet';
  readonly process: Process | undefined;
  /** undefined once it was taken back. */
  call: (() => void) | undefined;
}

/** A process that has just started, with code that waits for promises. */
export const newProcess = (name: string): Process => ({
  name,
  alive: true,
  pausedAt: undefined,
  backlog: [],
  hasPromises: true,
});

/** The same of a model, without promises. */
export const newModel = (name: string): Process => ({ ...newProcess(name), hasPromises: false });

/** What answers for a machine whatever runs there. */
export const KERNEL = newModel('kernel');

/** V8's own checkpoint, as after each callback of Node's. */
function checkpoint(): () => void {
  process.getBuiltinModule('node:v8').setFlagsFromString('--allow-natives-syntax');
  // oxlint-disable-next-line typescript/no-implied-eval -- the syntax is V8's alone
  return new Function('%PerformMicrotaskCheckpoint()') as () => void;
}

/** A browser has no such call: see `proof/site/live.ts`. */
const settlePromises = typeof process === 'undefined' ? () => undefined : checkpoint();

/** Simulated time: what is to happen, in order. Must run outside of any promise's callback. */
export class Timeline {
  now = 0;
  /** A model has settled a promise of somebody's; to look for such after each step takes time. */
  unsettled = false;
  /**
   * Runs everything that promises have made due, now: so a whole schedule is one synchronous run.
   */
  settle = settlePromises;
  /** What comes first stands last. */
  readonly #entries: Entry[] = [];

  /** Lets something happen after a time, ms, in a process or in nobody's. */
  after(ms: number, call: () => void, process?: Process, kind: Entry['kind'] = 'timer'): Entry {
    const entry: Entry = { time: this.now + Math.max(0, ms), kind, process, call };
    this.#add(entry);
    return entry;
  }

  /** Lets one thing happen. @returns whether there was one before that time */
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
    if (this.unsettled || process?.hasPromises !== false) this.settle();
    this.unsettled = false;
    return true;
  }

  /** Lets it stand still: nothing happens in it. */
  pause(process: Process): void {
    process.pausedAt ??= this.now;
  }

  /**
   * Lets it go on, unless it is dead: its timers fire first, then it reads what has arrived, as an
   * event loop does after a stop.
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

  /** After all that comes at the same time. */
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
