/** The number of recent response times to keep, which covers about ten seconds of polls. */
const SAMPLES = 40;
/**
 * How many of the slowest response times to ignore when adapting timeouts. A single stall of the
 * client or the server produces two slow samples (one poll and one login), and should not extend
 * the timeouts.
 */
const OUTLIERS = 2;
/**
 * Response times up to this value do not extend timeouts. With enough CPU, polls and logins are
 * faster.
 */
const HEALTHY_MS = 100;
/**
 * Timeouts grow by this many milliseconds for each millisecond by which a member's response time
 * exceeds HEALTHY_MS. The response time is measured on polls and logins, and a statement or a
 * failover takes several times as long.
 */
const FACTOR = 8;
const MAX_GRACE_MS = 8000;

/** How long a login may continue after its timeout, if the server has sent its greeting. */
export const LATE_LOGIN_MS = 5000;

/**
 * Adapts timeouts to a member's recent response times, which grow when the client or the member is
 * short of CPU. Requests without a response are not sampled, so a member that fails suddenly gets
 * no extra time.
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
