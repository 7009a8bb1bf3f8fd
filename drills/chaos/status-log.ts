import { untilTick } from '../../common/async/wait.ts';
import { healthProblems } from '../../platform/status/health.ts';
import type { StackStatus } from '../../platform/status/view.ts';
import type { Stage } from '../scenario.ts';
import type { Status } from '../sql/index.ts';

const EVERY_MS = 500;
/** A paused supervisor reports nothing. */
const STALE_MS = 3000;

/** Samples what `holdfast status` would report, until it is disposed. */
export class StatusLog implements Disposable {
  readonly all: Status[] = [];
  readonly #stopping = new AbortController();

  constructor(stage: Pick<Stage, 'stack' | 'now'>) {
    void this.#sample(stage, this.#stopping.signal);
  }

  isHealthyAt(nowMs: number): boolean {
    const last = this.all.at(-1);
    return last?.situation === 'healthy' && nowMs - last.atMs < STALE_MS;
  }

  [Symbol.dispose](): void {
    this.#stopping.abort();
  }

  async #sample({ stack, now }: Pick<Stage, 'stack' | 'now'>, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const situation = await stack.status().then(situationIn, () => 'no status');
      this.all.push({ atMs: now(), situation });
      await untilTick(EVERY_MS, signal);
    }
  }
}

function situationIn(status: StackStatus): string {
  const [problem] = healthProblems(status);
  if (problem === undefined) return 'healthy';
  if (problem.subject !== 'mysql') return `${problem.subject} impaired`;
  return status.operator?.decision?.situation ?? 'starting';
}
