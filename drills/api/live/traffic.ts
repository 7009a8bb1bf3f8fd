import {
  MOMENT_MS,
  type Moment,
  type DashboardEvent,
  type Verdict,
} from '../../../dashboard/protocol.ts';
import type { EdgeFault } from '../../../dashboard/server/test-load.ts';
import type { RequestRecorder } from '../history/record-requests.ts';
import { isOnBroken, isWrite, type TimedRequest } from '../load/requests.ts';
import type { CheckTotals } from './messages.ts';

/** The fields of a finished request that the statistics use. */
export type Ended = Omit<TimedRequest, 'worker'>;

/** A write that takes at least this long counts as waiting, for example for a new primary. */
const HELD_MS = 50;

/**
 * How long to wait before reporting the traffic statistics of a time interval. The statistics count
 * the writes that take at least HELD_MS, and a write that starts late in the interval reaches that
 * duration only afterward.
 */
const LATE_MS = HELD_MS + MOMENT_MS;

type Tally = { -readonly [Key in keyof Moment]: Moment[Key] };

const newTally = (): Tally => ({ reads: 0, writes: 0, held: 0, slowestRead: 0, slowestWrite: 0 });

/** Collects traffic statistics of the test clients. All times are milliseconds on one clock. */
export class Traffic {
  readonly #now: () => number;
  /** The start times of in-flight writes. */
  readonly #open = new Set<{ readonly startedMs: number }>();
  /** Finished slow writes, kept until all intervals that they overlap have been reported. */
  #held: Ended[] = [];
  readonly #tallies = new Map<number, Tally>();
  readonly #failures: Ended[] = [];
  readonly #toldFailures = new Set<Ended>();
  /** The nginx faults, keyed by start time. */
  readonly #edgeFaults = new Map<number, EdgeFault>();
  #next: number;
  #requests = 0;
  #acknowledged = 0;
  #lastAcknowledgedMs: number | null = null;
  #longestPauseMs: number | null = null;

  /** @param now returns the current time in milliseconds */
  constructor(now: () => number) {
    this.#now = now;
    this.#next = Math.floor(now() / MOMENT_MS);
  }

  /**
   * Registers an in-flight write.
   * @returns a function to call when the write completes or fails
   */
  sent(): () => void {
    const write = { startedMs: this.#now() };
    this.#open.add(write);
    return () => this.#open.delete(write);
  }

  /** Wraps a history recorder so that in-flight writes are tracked too. */
  notesFor(notes: RequestRecorder): RequestRecorder {
    return (process, loadRequest) => {
      const ended = loadRequest.method === 'GET' ? undefined : this.sent();
      const note = notes(process, loadRequest);
      return (response) => {
        ended?.();
        note(response);
      };
    };
  }

  /**
   * Returns a dashboard event with the traffic statistics of the intervals completed since the last
   * call, or undefined if there are none.
   */
  news(): Extract<DashboardEvent, { kind: 'traffic' }> | undefined {
    const { fromMs, moments } = this.take();
    if (moments.length === 0) return undefined;
    return { kind: 'traffic', at: Date.now() - (this.#now() - fromMs), moments };
  }

  /** Records a finished request. */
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

  /**
   * Adds or updates an nginx fault. Failures on that nginx's connections are counted separately.
   */
  edgeBroken(fault: EdgeFault): void {
    this.#edgeFaults.set(fault.fromMs, fault);
  }

  /** Records that the load has stopped, so that the idle time does not count as a write pause. */
  rest(): void {
    this.#lastAcknowledgedMs = null;
  }

  /** Returns the intervals finalized since the last call, and the start time of the first. */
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

  /** Returns the totals over all requests so far. */
  counts(): Omit<Verdict, keyof CheckTotals | 'writers'> {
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
   * Describes the requests that failed since the last call. Omits requests whose nginx is known to
   * have failed, because those failures are expected. Until an nginx fault is registered, its
   * failed requests are reported like any others.
   */
  failures(): readonly string[] {
    const unreported = this.#unexcused().filter((one) => !this.#toldFailures.has(one));
    for (const one of unreported) this.#toldFailures.add(one);
    return unreported.map(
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

  /**
   * Returns the counters of the reporting interval that contains `ms`. If that interval was already
   * reported, returns the counters of the first unreported interval.
   */
  #tallyAt(ms: number): Tally {
    const moment = Math.max(this.#next, Math.floor(ms / MOMENT_MS));
    return this.#tallies.getOrInsertComputed(moment, newTally);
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
