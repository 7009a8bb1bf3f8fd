import { healthProblems } from '../../../../platform/status/health.ts';
import type { StatusView } from '../../../../platform/status/view.ts';
import { waitFor } from '../../../harness/wait.ts';

type Status = () => Promise<StatusView>;

/**
 * Waits until the status names a cause, as a problem or as an event.
 * @param since the earliest time of an event, as Unix time in ms
 */
export async function untilNamed(status: Status, cause: RegExp, since: number): Promise<void> {
  let texts: readonly string[] = [];
  const isNamed = async (): Promise<boolean> => {
    const now = await status();
    const events = now.events.filter(({ at }) => Date.parse(at) >= since);
    texts = [...healthProblems(now), ...events].map(({ text }) => text);
    return texts.some((text) => cause.test(text));
  };
  const why = (): string => texts.join('\n');
  await waitFor(`the status to say ${cause}`, isNamed, { timeoutMs: 60_000, everyMs: 300, why });
}

/** Waits until every layer is healthy. */
export async function untilHealed(status: Status): Promise<void> {
  let texts: readonly string[] = [];
  const isHealthy = async (): Promise<boolean> => {
    texts = healthProblems(await status()).map(({ text }) => text);
    return texts.length === 0;
  };
  const why = (): string => texts.join('\n');
  await waitFor('every layer to be healthy', isHealthy, { timeoutMs: 120_000, everyMs: 300, why });
}
