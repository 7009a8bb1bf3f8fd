import { setTimeout as sleep } from 'node:timers/promises';
import { API_PATH } from '../../common/names.ts';
import { Client } from '../api/load/client.ts';

const PAUSE_MS = 20;
const RESPONSE_MS = 20_000;

/**
 * Keep-alive HTTP clients that connect when `replace` is called. A drill uses them to open
 * connections to the nginx that currently holds the virtual IP.
 */
export class Visitors {
  readonly #urls: readonly string[];
  readonly #failures: string[] = [];
  #requests = 0;
  #leaving = new AbortController();
  #visits: readonly Promise<void>[] = [];

  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  /** Opens new connections, and closes the previous ones once they have their responses. */
  async replace(count: number): Promise<void> {
    const previous = this.#visits;
    this.#leaving.abort();
    const { signal } = (this.#leaving = new AbortController());
    this.#visits = Array.from({ length: count }, () => this.#visit(signal));
    await Promise.all(previous);
  }

  /**
   * Checks that all requests succeeded.
   * @returns a sentence for the drill's report
   * @throws Error when a request has failed
   */
  verdict(): string {
    const all = `${this.#requests} requests of short-lived keep-alive clients`;
    if (this.#failures.length === 0) return `All ${all} succeeded.`;
    throw new Error(
      `${this.#failures.length} of ${all} failed. First error: ${this.#failures[0]}.`,
    );
  }

  async #visit(signal: AbortSignal): Promise<void> {
    const registry = { now: () => performance.now(), nextConnection: () => 0 };
    const client = new Client(this.#urls, RESPONSE_MS, registry);
    while (!signal.aborted) {
      const response = await client.ask({ method: 'GET', path: `${API_PATH}?limit=1` });
      this.#requests += 1;
      if (response.kind === 'broken') this.#failures.push(response.reason);
      else if (response.status !== 200) this.#failures.push(`HTTP ${response.status}`);
      await sleep(PAUSE_MS);
    }
    client.close();
  }
}
