import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Store } from '../../../common/deployment/store.ts';
import { fetchJson } from '../../../common/system/http.ts';
import type { Assignment, Logins, MigrationStatus } from '../state.ts';

const POLL_MS = 500;
/**
 * The age at which the status from the follower (the migration's replication process) is stale. The
 * limit is generous, because a large row can keep the follower busy for seconds.
 */
const STALE_MS = 10_000;

/**
 * A migration's latest status. Undefined if there is no migration; null if its replication process
 * (the follower) has not reported recently.
 */
export type Report = MigrationStatus | null | undefined;

interface Platform {
  /**
   * Starts the follower (the migration's replication process), and keeps it running until the
   * returned function is called.
   */
  readonly start: (assignment: Assignment) => () => Promise<void>;
  readonly log: (text: string) => void;
  /** Called while there is no migration. It must resolve when the store changes. */
  readonly untilChange: () => Promise<void>;
  readonly signal: AbortSignal;
}

/**
 * Keeps the follower running while a migration exists. The follower is the process that copies and
 * replicates the data. Its status is cached, so that callers never wait for the follower.
 */
export class FollowerSupervisor {
  readonly #store: Store<Logins>;
  readonly #port: number;
  #assignment: Assignment | undefined;
  #last: { assignment: Assignment; report: Report; at: number } | undefined;

  /** @param port the status port that `serveFollower` listens on */
  constructor(store: Store<Logins>, port: number) {
    this.#store = store;
    this.#port = port;
  }

  /** Resolves when the signal has aborted and the follower has stopped. */
  async run({ start, log, untilChange, signal }: Platform): Promise<void> {
    let running: { assignment: Assignment; stop: () => Promise<void> } | undefined;
    let logged = '';
    const logOnce = ({ message }: Error): void => {
      if (message !== logged) log(message);
      logged = message;
    };
    while (!signal.aborted) {
      let isRead = true;
      const assignment = await this.#read((error) => {
        isRead = false;
        logOnce(error);
      });
      if (!isDeepStrictEqual(assignment, running?.assignment)) {
        await running?.stop();
        running = assignment && { assignment, stop: start(assignment) };
      }
      if (assignment !== undefined) this.#poll(assignment).catch(() => undefined);
      if (isRead && assignment === undefined) await untilChange();
      else await sleep(POLL_MS, undefined, { signal }).catch(() => undefined);
    }
    await running?.stop();
  }

  /**
   * Returns the migration's cached status. First rereads the stored migration record, so that the
   * result reflects a migration that a CLI command has just started or ended.
   */
  async report(): Promise<Report> {
    const assignment = await this.#read(() => undefined);
    if (assignment === undefined) return undefined;
    const last = this.#last;
    if (last === undefined || performance.now() - last.at > STALE_MS) return null;
    return isDeepStrictEqual(last.assignment, assignment) ? last.report : null;
  }

  /**
   * Reads the current migration's ID, shard and source login, falling back to the last known values
   * if the store is unreadable.
   */
  async #read(onError: (error: Error) => void): Promise<Assignment | undefined> {
    await this.#store.read().then(({ value }) => (this.#assignment = value.assignment), onError);
    return this.#assignment;
  }

  async #poll(assignment: Assignment): Promise<void> {
    const report = (await fetchJson(this.#port, '/status', STALE_MS)) as Report;
    this.#last = { assignment, report, at: performance.now() };
  }
}
