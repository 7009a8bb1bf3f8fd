/** The number of recent response times to keep, which covers about ten seconds of polls. */
const SAMPLES = 40;
/**
 * The number of slowest samples to ignore. A single stall of the client or the server delays one
 * poll and one login, but does not predict further delays.
 */
const OUTLIERS = 2;
/**
 * Response times up to this value do not extend timeouts. With enough CPU, polls and logins are
 * faster.
 */
const HEALTHY_MS = 100;
/**
 * Timeouts grow by this multiple of the response time above HEALTHY_MS, because a statement or a
 * failover costs several times as much as a poll.
 */
const FACTOR = 8;
const MAX_GRACE_MS = 8000;

/** How long a login may continue after its timeout, if the server has sent its greeting. */
export const LATE_LOGIN_MS = 5000;

/**
 * Adapts timeouts to a member's recent response times, which grow when either side is short of CPU.
 * Only responses count, so a member that fails suddenly gets no extra time.
 */
export class Latency {
  readonly #samples: number[] = [];
  #graceMs = 0;

  /** The extra time to add to a timeout. It is 0 for a member that responds promptly. */
  get graceMs(): number {
    return this.#graceMs;
  }

  /** Records the duration of a successful poll or login. */
  record(ms: number): void {
    if (this.#samples.push(ms) > SAMPLES) this.#samples.shift();
    const slow = this.#samples.filter((sample) => sample > HEALTHY_MS).toSorted((a, b) => b - a);
    const excessMs = (slow[OUTLIERS] ?? HEALTHY_MS) - HEALTHY_MS;
    this.#graceMs = Math.min(MAX_GRACE_MS, Math.round(FACTOR * excessMs));
  }
}
