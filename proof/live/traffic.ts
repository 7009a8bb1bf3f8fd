import { MOMENT_MS, type Moment, type News, type Verdict } from '../../dashboard/protocol.ts';
import type { EdgeFault } from '../../dashboard/server/proof.ts';
import type { Notes } from '../history/notes.ts';
import { isOnBroken, isWrite, type TimedRequest } from '../load/requests.ts';
import type { Findings } from './messages.ts';

/** What this needs to know of a request that has ended. */
export type Ended = Omit<TimedRequest, 'worker'>;

/** A write that takes longer waits for something, such as a new primary; milliseconds. */
const HELD_MS = 50;

/** A moment is told so much later: until then nobody knows which of its writes are held. */
const LATE_MS = HELD_MS + MOMENT_MS;

type Tally = { -readonly [Key in keyof Moment]: Moment[Key] };

const newTally = (): Tally => ({ reads: 0, writes: 0, held: 0, slowestRead: 0, slowestWrite: 0 });

/** Counts what the dashboard's clients do. All times are milliseconds of one clock. */
export class Traffic {
  readonly #now: () => number;
  /** Start times of writes under way. */
  readonly #open = new Set<{ readonly startedMs: number }>();
  /** Writes that were held and have ended, as long as a moment may still ask for them. */
  #held: Ended[] = [];
  readonly #tallies = new Map<number, Tally>();
  readonly #failures: Ended[] = [];
  readonly #toldFailures = new Set<Ended>();
  /** By the time when they began. */
  readonly #edgeFaults = new Map<number, EdgeFault>();
  #next: number;
  #requests = 0;
  #acknowledged = 0;
  #lastAcknowledgedMs: number | null = null;
  #longestPauseMs: number | null = null;

  /** @param now milliseconds */
  constructor(now: () => number) {
    this.#now = now;
    this.#next = Math.floor(now() / MOMENT_MS);
  }

  /** A write is sent. @returns to be called when its answer is there, or will never be */
  sent(): () => void {
    const write = { startedMs: this.#now() };
    this.#open.add(write);
    return () => this.#open.delete(write);
  }

  /** Counts the writes of which notes are taken. */
  notesFor(notes: Notes): Notes {
    return (process, question) => {
      const ended = question.method === 'GET' ? undefined : this.sent();
      const note = notes(process, question);
      return (response) => {
        ended?.();
        note(response);
      };
    };
  }

  /** What a dashboard is told of the moments since the last call; undefined: none has become final. */
  news(): Extract<News, { kind: 'traffic' }> | undefined {
    const { fromMs, moments } = this.take();
    if (moments.length === 0) return undefined;
    return { kind: 'traffic', at: Date.now() - (this.#now() - fromMs), moments };
  }

  /** A request has ended. */
  ended(request: Ended): void {
    const { startedMs, endedMs, failure } = request;
    this.#requests += 1;
    if (failure !== null) {
      this.#failures.push(request);
      return;
    }
    const tally = this.#tallyAt(endedMs);
    const tookMs = endedMs - startedMs;
    if (!isWrite(request)) {
      tally.reads += 1;
      tally.slowestRead = Math.max(tally.slowestRead, tookMs);
      return;
    }
    tally.writes += 1;
    tally.slowestWrite = Math.max(tally.slowestWrite, tookMs);
    if (tookMs >= HELD_MS) this.#held.push(request);
    this.#acknowledge(endedMs);
  }

  /** An nginx was broken, or more is known of that: what was on its connections ends with it. */
  edgeBroken(fault: EdgeFault): void {
    this.#edgeFaults.set(fault.fromMs, fault);
  }

  /** Nobody writes from now on: that is no pause. */
  rest(): void {
    this.#lastAcknowledgedMs = null;
  }

  /** The moments that have become final since the last call, and when the first of them began. */
  take(): { readonly fromMs: number; readonly moments: readonly Moment[] } {
    const from = this.#next;
    const to = Math.floor((this.#now() - LATE_MS) / MOMENT_MS);
    const moments: Moment[] = [];
    for (; this.#next < to; this.#next += 1) {
      const tally = this.#tallies.get(this.#next) ?? newTally();
      moments.push({ ...tally, held: this.#heldAt(this.#next * MOMENT_MS) });
      this.#tallies.delete(this.#next);
    }
    this.#held = this.#held.filter(({ endedMs }) => endedMs >= this.#next * MOMENT_MS);
    return { fromMs: from * MOMENT_MS, moments };
  }

  /** Of all requests so far. */
  counts(): Omit<Verdict, keyof Findings | 'writers'> {
    const endedWithEdge = this.#failures.length - this.#unexcused().length;
    const pauseMs = this.#lastAcknowledgedMs === null ? 0 : this.#now() - this.#lastAcknowledgedMs;
    const longest = this.#longestPauseMs;
    return {
      requests: this.#requests,
      failed: this.#failures.length - endedWithEdge,
      endedWithEdge,
      acknowledged: this.#acknowledged,
      longestPauseMs: longest === null ? null : Math.max(longest, pauseMs),
    };
  }

  /**
   * Sentences on the requests that have failed since the last call, but for those that ended with an
   * edge. That may be known only after they were told.
   */
  failures(): readonly string[] {
    const news = this.#unexcused().filter((one) => !this.#toldFailures.has(one));
    for (const one of news) this.#toldFailures.add(one);
    return news.map(
      ({ action, startedMs, endedMs, failure }) =>
        `A request (${action}) failed after ${Math.round(endedMs - startedMs)} ms: ${failure ?? ''}`,
    );
  }

  #unexcused(): readonly Ended[] {
    const faults = [...this.#edgeFaults.values()];
    return this.#failures.filter((one) => !faults.some((fault) => isOnBroken(one, fault)));
  }

  #acknowledge(atMs: number): void {
    this.#acknowledged += 1;
    const last = this.#lastAcknowledgedMs;
    if (last !== null) this.#longestPauseMs = Math.max(this.#longestPauseMs ?? 0, atMs - last);
    this.#lastAcknowledgedMs = Math.max(atMs, last ?? 0);
  }

  /** An answer that comes to light too late counts in the first moment that is still to be told. */
  #tallyAt(ms: number): Tally {
    const moment = Math.max(this.#next, Math.floor(ms / MOMENT_MS));
    const tally = this.#tallies.get(moment) ?? newTally();
    this.#tallies.set(moment, tally);
    return tally;
  }

  #heldAt(ms: number): number {
    const now = this.#now();
    const open = [...this.#open].filter(
      ({ startedMs }) => startedMs <= ms && now - startedMs >= HELD_MS,
    );
    const ended = this.#held.filter(({ startedMs, endedMs }) => startedMs <= ms && endedMs > ms);
    return open.length + ended.length;
  }
}
