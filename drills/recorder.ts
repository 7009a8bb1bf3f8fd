import type { Platform } from '../dashboard/server/platforms/platform.ts';
import type { Recording } from '../dashboard/server/recording.ts';
import type { EdgeFault } from '../dashboard/server/test-load.ts';
import { WatchedStack } from '../dashboard/server/watched-stack.ts';
import type { RequestRecorder } from './api/history/record-requests.ts';
import { NOTHING_FOUND, type CheckTotals } from './api/live/messages.ts';
import { Traffic } from './api/live/traffic.ts';
import type { TimedRequest } from './api/load/requests.ts';
import type { Verdict } from './verdict.ts';

const TRAFFIC_EVERY_MS = 100;

/** Describes the drill run that a {@link Recorder} records. */
interface RecordedRun {
  readonly platformFor: (edgeBroken: (fault: EdgeFault) => void) => Platform;
  /** The drill's clock, in milliseconds. */
  readonly now: () => number;
  /** The caption above the dashboard's diagram. */
  readonly title: string;
  /** How many clients write. */
  readonly writers: number;
}

/** Records one run of a drill as dashboard events. */
export class Recorder {
  readonly #recording: Recording;
  readonly #writers: number;
  readonly #traffic: Traffic;
  readonly #stack: WatchedStack;
  readonly #timer: NodeJS.Timeout;

  /** Starts recording immediately, until {@link stop} is called. */
  constructor(recording: Recording, { platformFor, now, title, writers }: RecordedRun) {
    [this.#recording, this.#writers, this.#traffic] = [recording, writers, new Traffic(now)];
    const platform = platformFor((fault) => this.#traffic.edgeBroken(fault));
    this.#stack = new WatchedStack({ ...platform, faults: [], hint: '' }, (event) =>
      recording.add(event),
    );
    recording.add({ kind: 'hello', at: Date.now(), where: platform.where, caption: title });
    this.#stack.watch();
    this.#timer = setInterval(() => this.#tellTraffic(), TRAFFIC_EVERY_MS);
  }

  /** To be called when a request has ended. */
  readonly onEnd = (request: TimedRequest): void => this.#traffic.ended(request);

  /**
   * Wraps the callbacks that record the request history, so that the dashboard can count the writes
   * in flight.
   */
  notesFor(notes: RequestRecorder): RequestRecorder {
    return this.#traffic.notesFor(notes);
  }

  /** Stops recording. Safe to call more than once. */
  stop(): void {
    this.#stack.rest();
    clearInterval(this.#timer);
  }

  /** Records the run's verdict as the final event. */
  end({ lost, duplicated: twice, wrongReads }: Verdict, comparedRows: number): void {
    this.#tellVerdict({ lost, twice, wrongReads, comparedAt: Date.now(), comparedRows });
  }

  #tellTraffic(): void {
    const event = this.#traffic.news();
    if (event !== undefined) this.#recording.add(event);
    this.#tellVerdict(NOTHING_FOUND);
  }

  #tellVerdict(found: CheckTotals): void {
    const verdict = { ...this.#traffic.counts(), writers: this.#writers, ...found };
    this.#recording.add({ kind: 'verdict', at: Date.now(), verdict });
  }
}
