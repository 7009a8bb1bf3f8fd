import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The delay before retrying a failed full backup. It doubles up to `MAX_DELAY_MS`. */
const FIRST_DELAY_MS = 10_000;
const MAX_DELAY_MS = 10 * 60 * 1000;

/**
 * The exponential backoff of full backups. A file counts the attempts that the process did not
 * survive, so that a backup that gets it killed is not repeated at once after each restart.
 */
export class Backoff {
  readonly #file: string;
  #failures: number;
  /** The earliest time of the next attempt, as Unix time in ms. */
  #nextAt = 0;

  constructor(directory: string) {
    this.#file = join(directory, 'unfinished-backups');
    this.#failures = Number(orNothing(() => readFileSync(this.#file, 'utf8'))) || 0;
    // A single kill is more likely a failure of the machine.
    if (this.#failures > 1) this.#delay();
  }

  /** Why the first attempt of this process is delayed, if it is. */
  get killedProblem(): string | undefined {
    return this.#failures > 1
      ? `The backup process was killed during a full backup, which has failed ${this.#failures} times in a row. ` +
          'It may have run out of memory: on Kubernetes, raise backup.resources.memory. The backup is retried automatically.'
      : undefined;
  }

  get isDue(): boolean {
    return Date.now() >= this.#nextAt;
  }

  /** Ends the current delay. */
  hurry(): void {
    this.#nextAt = 0;
  }

  /** Runs an attempt, and delays the next one if it fails. */
  async attempt<T>(backup: () => Promise<T>): Promise<T> {
    this.#failures += 1;
    orNothing(() => writeFileSync(this.#file, String(this.#failures)));
    try {
      const result = await backup();
      this.#failures = 0;
      return result;
    } catch (error) {
      this.#delay();
      throw error;
    } finally {
      orNothing(() => rmSync(this.#file));
    }
  }

  #delay(): void {
    this.#nextAt = Date.now() + Math.min(FIRST_DELAY_MS * 2 ** (this.#failures - 1), MAX_DELAY_MS);
  }
}

/** The file is usually missing, and a full or failing volume is reported elsewhere. */
function orNothing<T>(access: () => T): T | undefined {
  try {
    return access();
  } catch {
    return undefined;
  }
}
