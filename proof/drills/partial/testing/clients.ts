import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { createConnection, type ConnectionOptions, type RowDataPacket } from 'mysql2/promise';
import { API_PATH } from '../../../../common/names.ts';
import { waitFor } from '../../../harness/wait.ts';

const VISIT_EVERY_MS = 200;
/** A visit that takes longer counts as failed. */
const VISIT_MS = 5000;
/** With two processes in a layer, chance alone gives this many successes once in 30,000 tries. */
const SUCCESSES = 15;

interface Visit {
  readonly startedAt: number;
  outcome?: 'ok' | Error;
}

/**
 * Starts a visit five times a second, each on new connections: an API write, a read of it, a
 * cacheable read, and an insert through the gateway.
 */
export class Clients {
  readonly #url: string;
  readonly #login: ConnectionOptions;
  readonly #visits: Visit[] = [];
  readonly #running = new Set<Promise<unknown>>();
  readonly #addresses: string[] = [];
  readonly #notes: string[] = [];
  readonly #staleReads: string[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(url: string, login: ConnectionOptions) {
    this.#url = url + API_PATH;
    this.#login = { ...login, allowPublicKeyRetrieval: true, connectTimeout: VISIT_MS };
  }

  async start(): Promise<void> {
    await this.#query('CREATE TABLE IF NOT EXISTS note (id SERIAL PRIMARY KEY, text CHAR(36))');
    this.#timer = setInterval(() => this.#visit(), VISIT_EVERY_MS);
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#running);
  }

  /**
   * Waits until new visits succeed consistently.
   * @param since when the fault began, from `performance.now()`
   * @returns the milliseconds from then to the start of the last visit that failed, or 0
   */
  async untilServed(since: number): Promise<number> {
    const from = performance.now();
    const finished = (): Visit[] => {
      const pending = this.#visits.findIndex(({ outcome }) => outcome === undefined);
      return pending < 0 ? this.#visits : this.#visits.slice(0, pending);
    };
    const lastFailed = (): Visit | undefined => finished().findLast((one) => one.outcome !== 'ok');
    await waitFor(
      'new requests to succeed',
      () => {
        const after = Math.max(from, lastFailed()?.startedAt ?? 0);
        return finished().filter(({ startedAt }) => startedAt > after).length >= SUCCESSES;
      },
      { timeoutMs: 60_000, why: () => String(lastFailed()?.outcome) },
    );
    return Math.max(0, Math.round((lastFailed()?.startedAt ?? 0) - since));
  }

  /**
   * Asserts that every acknowledged write is stored once, and that no read was stale. Call it
   * after {@link stop}.
   * @param addresses the `address` column of the API's table
   */
  async assertConsistent(addresses: readonly string[]): Promise<void> {
    const notes = (await this.#query('SELECT text FROM note')).map(({ text }) => String(text));
    for (const [stored, acknowledged] of [
      [addresses, this.#addresses],
      [notes, this.#notes],
    ] as const) {
      assert.equal(new Set(stored).size, stored.length, 'a write was applied twice');
      assert.deepEqual([...new Set(acknowledged).difference(new Set(stored))], []);
      assert.notEqual(acknowledged.length, 0);
    }
    assert.deepEqual(this.#staleReads, []);
  }

  #visit(): void {
    const visit: Visit = { startedAt: performance.now() };
    this.#visits.push(visit);
    const signal = AbortSignal.timeout(VISIT_MS);
    const running = Promise.all([this.#useApi(signal), this.#useGateway()])
      .then(
        () => (visit.outcome = 'ok'),
        (error: Error) => (visit.outcome = error),
      )
      .finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  async #useApi(signal: AbortSignal): Promise<void> {
    const address = randomUUID();
    const headers = { connection: 'close', 'content-type': 'application/json' };
    const body = JSON.stringify({ address });
    const written = await fetch(this.#url, { method: 'POST', headers, body, signal });
    const { id } = (await written.json()) as { id: number };
    assert.equal(written.status, 201);
    this.#addresses.push(address);
    const cookie = written.headers.get('set-cookie')?.replace(/;.*/, '') ?? '';
    const own = await fetch(`${this.#url}/${id}`, { headers: { ...headers, cookie }, signal });
    const list = await fetch(`${this.#url}?limit=1`, { headers, signal });
    const [text] = await Promise.all([own.text(), list.json()]);
    const warnings = [own, list].flatMap((one) => one.headers.get('x-freshness') ?? []);
    if (own.status < 500 && !own.headers.has('x-freshness') && !text.includes(address))
      this.#staleReads.push(`${id}: ${text}`);
    assert.deepEqual([own.status, list.status, warnings], [200, 200, []]);
  }

  async #useGateway(): Promise<void> {
    const text = randomUUID();
    await this.#query(`INSERT INTO note (text) VALUES ('${text}')`);
    this.#notes.push(text);
  }

  async #query(sql: string): Promise<readonly RowDataPacket[]> {
    const connection = await createConnection(this.#login);
    connection.on('error', () => undefined);
    const timeout = sleep(VISIT_MS, undefined, { ref: false }).then(() => {
      throw new Error('The gateway did not respond in time');
    });
    try {
      return (await Promise.race([connection.query<RowDataPacket[]>(sql), timeout]))[0];
    } finally {
      connection.destroy();
    }
  }
}
