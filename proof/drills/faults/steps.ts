import { setTimeout as sleep } from 'node:timers/promises';
import type { EdgeFault } from '../../../dashboard/server/proof.ts';
import type { Damage, Fault, Ground, Stage } from '../scenario.ts';

type Told = Pick<Ground, 'now' | 'signal' | 'recording'>;

/** Collects what a fault does and what is seen of it. */
export class Steps {
  readonly #stage: Told;
  readonly #evidence: string[] = [];
  /** When something was done to the stack for the first time, and for the last. */
  #firstMs: number | undefined;
  #lastMs: number | undefined;

  constructor(stage: Told) {
    this.#stage = stage;
  }

  /** When the fault began, on the drill's clock. */
  get startedMs(): number {
    return this.#firstMs ?? this.#stage.now();
  }

  /** Call it just before something is done to the stack. The dashboard shows it, too. */
  did(text: string): void {
    this.#lastMs = this.#stage.now();
    this.#firstMs ??= this.#lastMs;
    this.#stage.recording.add({ kind: 'said', at: Date.now(), sign: 'dead', text, more: '' });
    this.saw(text);
  }

  saw(text: string): void {
    this.#evidence.push(`${Math.round(this.#stage.now() - this.startedMs)} ms: ${text}`);
  }

  /** Waits until the fault has lasted for so many milliseconds. */
  async lasted(ms: number): Promise<void> {
    const { now, signal } = this.#stage;
    await sleep(Math.max(0, this.startedMs + ms - now()), undefined, { signal });
  }

  damage(broken?: EdgeFault): Damage {
    const firstMs = this.startedMs;
    const lastMs = this.#lastMs ?? this.#stage.now();
    return { evidence: this.#evidence, firstMs, lastMs, ...(broken && { broken }) };
  }
}

/** A fault that is told in steps. @param act returns the nginx that it has broken, if any */
export const inSteps =
  <S extends Ground = Stage>(
    act: (stage: S, steps: Steps) => Promise<EdgeFault | undefined | void>,
  ): Fault<S> =>
  async (stage) => {
    const steps = new Steps(stage);
    return steps.damage((await act(stage, steps)) ?? undefined);
  };
