import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { API_PATH } from '../../../common/names.ts';

const PAUSE_MS = 100;
const REQUEST_MS = 30_000;

export interface StoredRow {
  readonly id: number;
  readonly address: string;
}

/** The lists have keys. In a correct run, the last two are empty. */
export interface Verdict {
  readonly requests: number;
  readonly rows: number;
  readonly failed: number;
  /** Acknowledged, but not stored with that id. */
  readonly lost: readonly string[];
  /** Stored more than once, or acknowledged with two ids. */
  readonly duplicated: readonly string[];
}

/**
 * Clients that create rows through nginx, and repeat the Idempotency-Keys of earlier writes. They
 * need only URLs, so they work on every platform.
 */
export class RepeatingClients {
  /** The id of each acknowledged row, by its address, which is also its key. */
  readonly ids = new Map<string, number>();
  /** Every request that failed, and every repetition that returned another row. */
  readonly failures: string[] = [];
  requests = 0;
  readonly #origins: readonly string[];
  /** Also those of failed requests, whose outcome is unknown. */
  readonly #keys: string[] = [];
  readonly #withTwoIds = new Set<string>();
  #running: readonly Promise<void>[] = [];
  #isStopped = false;

  /** @param origins of nginx; requests go to each in turn */
  constructor(...origins: readonly string[]) {
    this.#origins = origins;
  }

  start(count: number): void {
    this.#isStopped = false;
    this.#running = Array.from({ length: count }, () => this.#run());
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  /**
   * Stops, repeats the keys that were never acknowledged, and compares all with the stored rows.
   * @param read returns all rows; default: the API's list. Rows of other clients are ignored.
   */
  async verify(read: () => Promise<readonly StoredRow[]> = () => this.#listed()): Promise<Verdict> {
    await this.stop();
    for (const key of this.#keys) if (!this.ids.has(key)) await this.#post(key);
    const stored = Map.groupBy(await read(), ({ address }) => address);
    const idsOf = (key: string): readonly number[] => stored.get(key)?.map(({ id }) => id) ?? [];
    return {
      requests: this.requests,
      rows: this.ids.size,
      failed: this.failures.length,
      lost: [...this.ids].filter(([key, id]) => !idsOf(key).includes(id)).map(([key]) => key),
      duplicated: this.#keys.filter((key) => idsOf(key).length > 1 || this.#withTwoIds.has(key)),
    };
  }

  async #listed(): Promise<readonly StoredRow[]> {
    // A list may be two seconds old.
    await sleep(2500);
    const rows: StoredRow[] = [];
    let path: string | undefined = `${API_PATH}?limit=100`;
    while (path !== undefined) {
      const signal = AbortSignal.timeout(REQUEST_MS);
      const response: Response = await fetch(`${this.#origins[0]}${path}`, { signal });
      if (!response.ok) throw new Error(`GET ${path} failed: ${await response.text()}`);
      rows.push(...((await response.json()) as readonly StoredRow[]));
      path = /<([^>]+)>; rel="next"/.exec(response.headers.get('link') ?? '')?.[1];
    }
    return rows;
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      const key = randomUUID();
      await this.#post(key);
      this.#keys.push(key);
      await this.#post(this.#keys[Math.floor(Math.random() * this.#keys.length)] ?? key);
      await sleep(PAUSE_MS);
    }
  }

  async #post(key: string): Promise<void> {
    this.requests += 1;
    const origin = this.#origins[this.requests % this.#origins.length];
    try {
      const response = await fetch(`${origin}${API_PATH}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'idempotency-key': key },
        body: JSON.stringify({ address: key }),
        signal: AbortSignal.timeout(REQUEST_MS),
      });
      const text = await response.text();
      if (response.status !== 201) throw new Error(`${response.status} ${text}`);
      const { id } = JSON.parse(text) as StoredRow;
      const known = this.ids.get(key);
      if (known === undefined) this.ids.set(key, id);
      else if (known !== id) {
        this.#withTwoIds.add(key);
        throw new Error(`the id was ${known}, and is now ${id}`);
      }
    } catch (error) {
      this.failures.push(`${new Date().toISOString()} ${key}: ${(error as Error).message}`);
    }
  }
}
