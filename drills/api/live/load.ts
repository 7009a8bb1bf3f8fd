import type { Load } from '../../../dashboard/protocol.ts';
import { sharedNow } from '../../../dashboard/server/clock.ts';
import type { LoadData } from '../../../dashboard/server/test-load.ts';
import type { Entry } from '../history/file-format.ts';
import { recordRequests } from '../history/record-requests.ts';
import { DRILL_LOAD, startLoad, type Load as RunningLoad, type LoadOptions } from '../load/load.ts';
import type { TimedRequest } from '../load/requests.ts';
import type { CheckRequest } from './messages.ts';
import type { Traffic } from './traffic.ts';

const LOADS: Readonly<Record<Exclude<Load, 'off'>, LoadOptions>> = {
  gentle: {
    ...DRILL_LOAD,
    writers: 8,
    readers: 12,
    contenders: 2,
    writePauseMs: 100,
    readPauseMs: 60,
  },
  heavy: { ...DRILL_LOAD, writers: 48, readers: 48, readPauseMs: 30 },
};

/**
 * The number of writing clients at a load level. At most this many writes can be pending at once.
 */
export const writersOf = (load: Load): number =>
  load === 'off' ? 0 : LOADS[load].writers + LOADS[load].contenders;

/**
 * The duration of a round, in which the test clients write one batch of rows. The rows are verified
 * after each round, so short rounds keep the check cheap and reveal errors promptly.
 */
const ROUND_MS = 8000;

/** The prefix of the `address` column in all test rows, so that users can recognize them. */
export const MARKER_PREFIX = 'holdfast page';

/**
 * Decodes a test row's `address` column to get the time (Unix ms) at which the row's round of
 * writes began.
 */
export const beganAt = (address: string): number =>
  Number.parseInt(address.slice(MARKER_PREFIX.length + 1), 36);

interface Clients extends Pick<LoadData, 'urls' | 'token' | 'patience'> {
  /** Called instead of counting a failure when the API's access control refuses a request. */
  readonly onRefused: (status: number) => void;
}

interface Round extends CheckRequest {
  readonly begunMs: number;
  readonly load: RunningLoad;
}

/**
 * The dashboard's test clients. They run in rounds. Each round writes its own rows, which the
 * checker verifies and deletes afterward.
 */
export class DashboardLoad {
  readonly #data: Clients;
  readonly #traffic: Traffic;
  readonly #check: (order: CheckRequest) => void;
  #load: Load = 'off';
  #round: Round | undefined;
  /** The number of rounds whose rows have not been deleted yet. */
  #unfinished = 0;

  constructor(data: Clients, traffic: Traffic, check: (order: CheckRequest) => void) {
    this.#data = data;
    this.#traffic = traffic;
    this.#check = check;
  }

  get load(): Load {
    return this.#load;
  }

  /** Whether the clients have stopped and all their rows are deleted. */
  get isIdle(): boolean {
    return this.#unfinished === 0;
  }

  /**
   * Sets the level of the test load.
   * @param isFresh starts new clients even if the level is unchanged
   */
  set(load: Load, isFresh = false): void {
    if (load === this.#load && !isFresh) return;
    this.#load = load;
    this.#next();
  }

  /** Starts the next round when it is due. Must be called frequently. */
  tick(): void {
    if (this.#round !== undefined && sharedNow() - this.#round.begunMs > ROUND_MS) this.#next();
  }

  /** Records that the checker has deleted a round's rows. */
  removed(): void {
    this.#unfinished -= 1;
  }

  /** Starts the next round before ending the current one, so that traffic never pauses. */
  #next(): void {
    const last = this.#round;
    this.#round = this.#load === 'off' ? undefined : this.#begin(LOADS[this.#load]);
    if (last !== undefined) void this.#end(last);
    if (this.#round === undefined) this.#traffic.rest();
  }

  #begin({ writePauseMs, readPauseMs, ...clients }: LoadOptions): Round {
    const { urls, token, patience, onRefused } = this.#data;
    const options = {
      ...clients,
      writePauseMs: writePauseMs * patience,
      readPauseMs: readPauseMs * patience,
    };
    this.#unfinished += 1;
    const marker = `${MARKER_PREFIX} ${Date.now().toString(36)}`;
    const entries: Entry[] = [];
    const notes = this.#traffic.notesFor(
      recordRequests(marker, sharedNow, (entry) => entries.push(entry)),
    );
    const onEnd = (request: TimedRequest): void => {
      const status = /^HTTP (401|429) /.exec(request.failure ?? '')?.[1];
      if (status === undefined) this.#traffic.ended(request);
      else onRefused(Number(status));
    };
    const load = startLoad({ urls, token, marker, now: sharedNow, notes, onEnd }, options);
    return { marker, entries, begunMs: sharedNow(), load };
  }

  async #end({ marker, entries, load }: Round): Promise<void> {
    await load.stop();
    if (this.#round === undefined) this.#traffic.rest();
    this.#check({ marker, entries });
  }
}
