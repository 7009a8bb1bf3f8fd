import { COMPARISON_REFUSAL } from '../../common/mysql/switchover.ts';
import { reasonOf } from '../../common/terminal/reports.ts';
import type { DrillContext } from '../scenario.ts';

const COMPARISON_MS = 60_000;

/**
 * Repeats a switchover request while the operator compares rebuilt tables, as the CLI does. The
 * operator holds each such request for some seconds.
 * @throws Error for any other refusal, or if the comparison takes over a minute
 */
export async function afterComparison<T>(
  { now, signal }: Pick<DrillContext, 'now' | 'signal'>,
  request: () => Promise<T>,
): Promise<T> {
  for (const deadline = now() + COMPARISON_MS; ; signal.throwIfAborted()) {
    try {
      return await request();
    } catch (error) {
      if (!reasonOf(error).includes(COMPARISON_REFUSAL) || now() > deadline) throw error;
    }
  }
}
