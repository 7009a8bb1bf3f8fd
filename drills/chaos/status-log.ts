import { untilTick } from '../../common/async/wait.ts';
import { healthProblems } from '../../platform/status/health.ts';
import type { StackStatus } from '../../platform/status/view.ts';
import type { Status } from '../sql/index.ts';

const EVERY_MS = 500;
/** A paused supervisor reports nothing. */
const STALE_MS = 3000;

interface Source {
  readonly status: () => Promise<StackStatus>;
  readonly now: () => number;
}

/** Samples what `holdfast status` would report, until it is disposed. */
export class StatusLog implements Disposable {
  readonly all: Status[] = [];
  readonly #stopping = new AbortController();

  constructor(source: Source) {
    void this.#sample(source, this.#stopping.signal);
  }

  isHealthyAt(nowMs: number): boolean {
    const last = this.all.at(-1);
    return last?.situation === 'healthy' && nowMs - last.atMs < STALE_MS;
  }

  [Symbol.dispose](): void {
    this.#stopping.abort();
  }

  async #sample({ status, now }: Source, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const situation = await status().then(situationIn, () => 'no status');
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
