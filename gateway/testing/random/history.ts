import type { Client, Outcome } from './client.ts';
import type { Step } from './scripts.ts';

export interface Event {
  readonly step: Step;
  readonly outcome: Outcome;
  /** Its index in the script's phases. */
  readonly phase: number;
}

const GENERATES_IDS = /INTO item \(name/;
const MAY_DISCARD_IDS = /ROLLBACK|IGNORE|DUPLICATE|REPLACE|INTO item \(id|^$/;

/** Runs the phases of a script until its connection is closed, and records the outcomes. */
export class History {
  readonly events: Event[] = [];
  readonly #client: Client;
  #phase = -1;
  #mayHaveGap = true;

  constructor(client: Client) {
    this.#client = client;
  }

  get isClosed(): boolean {
    return this.events.at(-1)?.outcome.kind === 'closed';
  }

  async run(phase: readonly Step[]): Promise<void> {
    this.#phase += 1;
    for (const step of phase) {
      if (GENERATES_IDS.test(step.sql) && this.#mayHaveGap) {
        await this.#skipGap();
        if (this.#mayHaveGap) continue;
      }
      await this.#record(step);
    }
  }

  /**
   * IDs that were generated and discarded are not replicated, so a new primary may generate them
   * again. An explicit, higher ID makes the next ones comparable.
   */
  async #skipGap(): Promise<void> {
    const sql = `INSERT INTO item (id) VALUES (${1000 + 100 * this.events.length})`;
    this.#mayHaveGap = !(await this.#record({ via: 'query', sql }));
  }

  /** @returns whether it succeeded */
  async #record(step: Step): Promise<boolean> {
    if (this.isClosed) return false;
    const outcome = await this.#client.run(step);
    this.events.push({ step, outcome, phase: this.#phase });
    this.#mayHaveGap ||= outcome.kind !== 'result' || MAY_DISCARD_IDS.test(step.sql);
    return outcome.kind === 'result';
  }
}
