import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ConnectionOptions } from 'mysql2';
import { until } from '../../common/async/wait.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import { connectSql, type SqlSession } from '../../drills/harness/sql.ts';

let lastId = 0;

/** Plain clients that insert new IDs into `shop.item`, and never reconnect or retry. */
export class Writers {
  readonly acknowledged = new Set<number>();
  readonly #login: ConnectionOptions;
  readonly #errors: string[] = [];
  readonly #running: Promise<void>[] = [];
  /** For each client, the ID of its last acknowledged write. */
  readonly #written: number[] = [];
  #longestMs = 0;
  #isOver = false;

  constructor(login: ConnectionOptions) {
    this.#login = login;
  }

  newId(): number {
    return (lastId += 1);
  }

  /** Connects clients to a write port. @param thinkMs their mean time between two writes */
  async add(gateway: Endpoint, count: number, thinkMs = 5): Promise<void> {
    for (let added = 0; added < count; added += 1) {
      const session = await connectSql({
        ...this.#login,
        ...gateway,
        allowPublicKeyRetrieval: true,
        connectTimeout: 60_000,
      });
      const run = this.#write(session, this.#written.push(0) - 1, thinkMs);
      this.#running.push(run.catch(({ message }: Error) => void this.#errors.push(message)));
    }
  }

  /** Waits until every client has made a write that began after this call, or one has failed. */
  async more(): Promise<void> {
    const before = lastId;
    const isDone = (): boolean =>
      this.#errors.length > 0 || this.#written.every((id) => id > before);
    await until({ what: 'a write of every client', timeoutMs: 60_000 }, isDone);
    assert.deepEqual(this.#errors, []);
  }

  /** The longest time that a write has taken since the last call, ms. */
  takeLongest(): number {
    const longestMs = Math.round(this.#longestMs);
    this.#longestMs = 0;
    return longestMs;
  }

  /** @returns the clients' errors */
  async stop(): Promise<readonly string[]> {
    this.#isOver = true;
    await Promise.all(this.#running);
    return this.#errors;
  }

  /** Every second client uses transactions. All depend on a variable and a prepared statement. */
  async #write(connection: SqlSession, client: number, thinkMs: number): Promise<void> {
    using session = connection;
    await session.query(`SET @offset = ${client}`);
    while (!this.#isOver) {
      const id = this.newId();
      const beganAt = performance.now();
      if (client % 2 === 1) await session.query('BEGIN');
      await session.execute('INSERT INTO item VALUES (? + @offset)', [id - client]);
      if (client % 2 === 1) await session.query('COMMIT');
      this.#longestMs = Math.max(this.#longestMs, performance.now() - beganAt);
      this.acknowledged.add(id);
      this.#written[client] = id;
      await sleep(2 * thinkMs * Math.random());
    }
  }
}
