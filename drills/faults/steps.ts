import { setTimeout as sleep } from 'node:timers/promises';
import type { EdgeFault } from '../../dashboard/server/test-load.ts';
import type { FaultRecord, Fault, DrillContext, Stage } from '../scenario.ts';

type StepsContext = Pick<DrillContext, 'now' | 'signal' | 'recording'>;

/** Records a fault's actions and observed effects as timestamped evidence. */
export class Steps {
  readonly #stage: StepsContext;
  readonly #evidence: string[] = [];
  /** The times of the fault's first and last actions. */
  #firstMs: number | undefined;
  #lastMs: number | undefined;

  constructor(stage: StepsContext) {
    this.#stage = stage;
  }

  /** When the fault began, on the drill's clock. */
  get startedMs(): number {
    return this.#firstMs ?? this.#stage.now();
  }

  /**
   * Records an action, and shows it on the dashboard. Call this just before performing the action.
   */
  did(text: string): void {
    this.#lastMs = this.#stage.now();
    this.#firstMs ??= this.#lastMs;
    this.#stage.recording.add({ kind: 'said', at: Date.now(), text });
    this.saw(text);
  }

  saw(text: string): void {
    this.#evidence.push(`${Math.round(this.#stage.now() - this.startedMs)} ms: ${text}`);
  }

  /** Waits until `ms` milliseconds have passed since the fault began. */
  async lasted(ms: number): Promise<void> {
    const { now, signal } = this.#stage;
    await sleep(Math.max(0, this.startedMs + ms - now()), undefined, { signal });
  }

  damage(broken?: EdgeFault): FaultRecord {
    const firstMs = this.startedMs;
    const lastMs = this.#lastMs ?? this.#stage.now();
    return { evidence: this.#evidence, firstMs, lastMs, ...(broken && { broken }) };
  }
}

/**
 * Builds a fault from a function that records its actions in {@link Steps}.
 * @param act injects the fault, and returns the resulting nginx outage, if any
 */
export const inSteps =
  <S extends DrillContext = Stage>(
    act: (stage: S, steps: Steps) => Promise<EdgeFault | undefined | void>,
  ): Fault<S> =>
  async (stage) => {
    const steps = new Steps(stage);
    return steps.damage((await act(stage, steps)) ?? undefined);
  };
