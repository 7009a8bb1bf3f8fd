import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { API_PATH } from '../../../common/names.ts';

const PAUSE_MS = 100;
const REQUEST_MS = 30_000;

/** Clients that create rows through nginx, and repeat the Idempotency-Keys of earlier writes. */
export class RepeatingClients {
  /** The id of each acknowledged row, by its address, which is also its key. */
  readonly ids = new Map<string, number>();
  /** Every request that failed, and every repetition that returned another row. None is retried. */
  readonly failures: string[] = [];
  requests = 0;
  readonly #url: string;
  readonly #keys: string[] = [];
  #running: readonly Promise<void>[] = [];
  #isStopped = false;

  /** @param origin of nginx */
  constructor(origin: string) {
    this.#url = origin + API_PATH;
  }

  start(count: number): void {
    this.#isStopped = false;
    this.#running = Array.from({ length: count }, () => this.#run());
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#post(randomUUID());
      const earlier = this.#keys[Math.floor(Math.random() * this.#keys.length)];
      if (earlier !== undefined) await this.#post(earlier);
      await sleep(PAUSE_MS);
    }
  }

  async #post(key: string): Promise<void> {
    this.requests += 1;
    try {
      const response = await fetch(this.#url, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'idempotency-key': key },
        body: JSON.stringify({ address: key }),
        signal: AbortSignal.timeout(REQUEST_MS),
      });
      const text = await response.text();
      if (response.status !== 201) throw new Error(`${response.status} ${text}`);
      const { id } = JSON.parse(text) as { readonly id: number };
      const known = this.ids.get(key);
      if (known === undefined) {
        this.ids.set(key, id);
        this.#keys.push(key);
      } else if (known !== id) throw new Error(`the id was ${known}, and is now ${id}`);
    } catch (error) {
      this.failures.push(`${new Date().toISOString()} ${key}: ${(error as Error).message}`);
    }
  }
}
