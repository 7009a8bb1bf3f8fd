import type { Load } from '../../dashboard/protocol.ts';
import { sharedNow } from '../../dashboard/server/clock.ts';
import type { LoadData } from '../../dashboard/server/proof.ts';
import type { Entry } from '../history/entry.ts';
import { takeNotes } from '../history/notes.ts';
import { DRILL_LOAD, startLoad, type Load as RunningLoad, type LoadOptions } from '../load/load.ts';
import type { TimedRequest } from '../load/requests.ts';
import type { CheckOrder } from './messages.ts';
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

/** Clients that write in each load, and so the most writes that can wait. */
export const writersOf = (load: Load): number =>
  load === 'off' ? 0 : LOADS[load].writers + LOADS[load].contenders;

/** A short history is checked quickly, and its rows are compared soon. */
const ROUND_MS = 8000;

/** Begins the address of every row that the dashboard's load makes, so that a person can tell them. */
export const MARKER_PREFIX = 'holdfast page';

/** When the round of a row began, milliseconds since 1970. @param address begins with its marker */
export const beganAt = (address: string): number =>
  Number.parseInt(address.slice(MARKER_PREFIX.length + 1), 36);

interface Clients extends Pick<LoadData, 'urls' | 'token' | 'patience'> {
  /** Called instead of counting a failure when the API's access control refuses a request. */
  readonly onRefused: (status: number) => void;
}

interface Round extends CheckOrder {
  readonly begunMs: number;
  readonly load: RunningLoad;
}

/**
 * The clients of the dashboard. They work in rounds. Each round has rows of its own, which the checker
 * compares and deletes when the round is over.
 */
export class PageLoad {
  readonly #data: Clients;
  readonly #traffic: Traffic;
  readonly #check: (order: CheckOrder) => void;
  #load: Load = 'off';
  #round: Round | undefined;
  /** Rounds whose rows are not yet deleted. */
  #unfinished = 0;

  constructor(data: Clients, traffic: Traffic, check: (order: CheckOrder) => void) {
    this.#data = data;
    this.#traffic = traffic;
    this.#check = check;
  }

  get load(): Load {
    return this.#load;
  }

  /** Whether nothing is asked any more, and nothing of it is left in the table. */
  get isIdle(): boolean {
    return this.#unfinished === 0;
  }

  /** @param isFresh begins a new round even if the load is the same */
  set(load: Load, isFresh = false): void {
    if (load === this.#load && !isFresh) return;
    this.#load = load;
    this.#next();
  }

  /** To be called often: begins the next round in time. */
  tick(): void {
    if (this.#round !== undefined && sharedNow() - this.#round.begunMs > ROUND_MS) this.#next();
  }

  /** The rows of a round are deleted. */
  removed(): void {
    this.#unfinished -= 1;
  }

  /** The next round begins before the last one ends: nobody pauses. */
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
      takeNotes(marker, sharedNow, (entry) => entries.push(entry)),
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
