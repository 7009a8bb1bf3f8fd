/** The number of new changes between two purges of the feed table. */
const PURGE_EVERY = 5000;
/** The pause between purges while old changes remain, so that the replicas keep up. */
const BACKLOG_PAUSE_MS = 1000;

/** Decides when to purge the change feed table. */
export class PurgeSchedule {
  #purgedUpTo = 0;
  #backlogDueAt = Infinity;

  /**
   * Purges if enough changes have arrived, or if the last purge left old changes. One statement can
   * add more changes than one purge deletes.
   * @param last the number of the latest change
   * @param now monotonic time in milliseconds
   * @param purge returns whether old changes may remain
   */
  async run(last: number, now: number, purge: () => Promise<boolean>): Promise<void> {
    if (last - this.#purgedUpTo <= PURGE_EVERY && now < this.#backlogDueAt) return;
    this.#purgedUpTo = last;
    this.#backlogDueAt = Infinity;
    if (await purge()) this.#backlogDueAt = now + BACKLOG_PAUSE_MS;
  }
}
