import { Agent, get } from 'node:http';

/** The request timeout. After a timeout, the next request uses a new connection. */
const REQUEST_MS = 1000;
/** The number of polls to skip after a refused connection. */
const SKIPPED_POLLS = 2;
/**
 * An nginx that refuses new connections may still be finishing requests. It is assumed to be doing
 * so for this many polls after its last response.
 */
const CLOSING_POLLS = 60;

/**
 * Polls one health URL. Unresponsiveness is measured in polls rather than in time, so a stall of
 * this process is never attributed to the server.
 */
class Probe {
  readonly #url: string;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });
  readonly #onResult: () => void;
  #isWaiting = false;
  #isRefused = false;
  #silentPolls = 0;
  #pollsToSkip = 0;
  #pollsSinceResponse = Infinity;
  #status: number | undefined;

  /** @param onResult called after each response or refused connection */
  constructor(url: string, onResult: () => void) {
    this.#url = url;
    this.#onResult = onResult;
  }

  /**
   * The last HTTP status. Undefined if it is over `polls` polls old or the connection was refused.
   */
  statusWithin(polls: number): number | undefined {
    return this.#silentPolls > polls ? undefined : this.#status;
  }

  /** Whether the latest result is a refused connection that is at most `polls` polls old. */
  isRefusedWithin(polls: number): boolean {
    return this.#isRefused && this.#silentPolls <= polls;
  }

  /** Whether the server has only recently begun to refuse connections. */
  get isClosing(): boolean {
    return this.#isRefused && this.#pollsSinceResponse <= CLOSING_POLLS;
  }

  poll(): void {
    this.#pollsSinceResponse += 1;
    if (this.#pollsToSkip > 0) {
      this.#pollsToSkip -= 1;
      return;
    }
    this.#silentPolls += 1;
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    const request = get(this.#url, { agent: this.#agent, timeout: REQUEST_MS }, (response) => {
      response.on('error', () => undefined).resume();
      this.#pollsSinceResponse = 0;
      this.#record(response.statusCode);
    });
    request.on('timeout', () => request.destroy());
    request.on('close', () => (this.#isWaiting = false));
    // Ignore connection resets, because nginx closes idle connections when it reloads.
    request.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') this.#record(undefined);
    });
  }

  close(): void {
    this.#agent.destroy();
  }

  #record(status: number | undefined): void {
    this.#silentPolls = 0;
    this.#isRefused = status === undefined;
    this.#pollsToSkip = this.#isRefused ? SKIPPED_POLLS : 0;
    this.#status = status;
    this.#onResult();
  }
}

/** Manages one probe per URL, for a set of URLs that changes over time. */
export class Probes {
  readonly #probes = new Map<string, Probe>();
  readonly #onResult: () => void;

  constructor(onResult: () => void) {
    this.#onResult = onResult;
  }

  /** Polls these URLs once, and forgets all others. */
  poll(urls: readonly string[]): void {
    for (const [url, probe] of this.#probes) {
      if (urls.includes(url)) continue;
      probe.close();
      this.#probes.delete(url);
    }
    for (const url of new Set(urls)) {
      const probe = this.#probes.getOrInsertComputed(url, () => new Probe(url, this.#onResult));
      probe.poll();
    }
  }

  /**
   * Whether the latest connection to `url` was refused recently. `polls` is the maximum age of the
   * refusal, as a number of polls. See {@link Probe.isRefusedWithin}.
   */
  isRefused(url: string, polls: number): boolean {
    return this.#probes.get(url)?.isRefusedWithin(polls) ?? false;
  }

  /**
   * Whether the server at `url` has only recently begun to refuse connections. See {@link
   * Probe.isClosing}.
   */
  isClosing(url: string): boolean {
    return this.#probes.get(url)?.isClosing ?? false;
  }

  /**
   * The last HTTP status from `url`, or undefined if that status is too old. `polls` is the maximum
   * age, as a number of polls. See {@link Probe.statusWithin}.
   */
  statusOf(url: string, polls: number): number | undefined {
    return this.#probes.get(url)?.statusWithin(polls);
  }
}
