import { expiryViews, type Expiry } from '../../common/expiry/expiry.ts';
import type { Journal } from '../journal.ts';
import type { Clock } from '../ports.ts';
import type { Source } from './sources.ts';

/** The interval doubles from the first value to the second, since the sources start later, ms. */
const FIRST_POLL_MS = 2000;
const POLL_MS = 60_000;
/** An event is repeated, so that it stays in the history, and a new leader records it too, ms. */
const REPEAT_MS = 86_400_000;

const CODES = { expiring: 'EXPIRY_NEAR', expired: 'EXPIRY_PASSED' } as const;

/** Tracks the certificates and passwords that expire, and records an event as each one does. */
export class ExpiryMonitor {
  readonly #journal: Pick<Journal, 'warn'>;
  /** A source that fails keeps its last result, so that an outage does not end a warning. */
  readonly #known: Map<Source, readonly Expiry[]>;
  /** When each current warning was last recorded, by its text. */
  #reported = new Map<string, number>();

  constructor(sources: readonly Source[], journal: Pick<Journal, 'warn'>) {
    this.#journal = journal;
    this.#known = new Map(sources.map((source) => [source, []]));
  }

  get expiries(): readonly Expiry[] {
    return [...this.#known.values()].flat();
  }

  /** Polls until the signal is aborted. Never rejects. */
  async run(clock: Clock, signal: AbortSignal): Promise<void> {
    for (let delayMs = FIRST_POLL_MS; ; delayMs = Math.min(POLL_MS, delayMs * 2)) {
      await clock.sleep(delayMs, signal).catch(() => undefined);
      if (signal.aborted) return;
      await this.poll(Date.now());
    }
  }

  /** Reads all sources once. Never rejects. @param now ms since 1970 */
  async poll(now: number): Promise<void> {
    await Promise.allSettled(
      [...this.#known.keys()].map(async (source) => this.#known.set(source, await source())),
    );
    const reported = new Map<string, number>();
    for (const { state, reason, remedy } of expiryViews(this.expiries, now)) {
      if (state === 'valid') continue;
      const last = this.#reported.get(reason) ?? -Infinity;
      const isDue = now - last >= REPEAT_MS;
      if (isDue) this.#journal.warn(CODES[state], `${reason} ${remedy}`);
      reported.set(reason, isDue ? now : last);
    }
    this.#reported = reported;
  }
}
