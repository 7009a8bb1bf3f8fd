import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';

interface Pacing {
  /** The pause after a successful request. Default: none. */
  readonly pauseMs?: number;
  /** The pause after an error. By default, a client ends at its first error. */
  readonly errorPauseMs?: number;
  readonly onError?: (error: unknown) => void;
}

interface SqlClient extends Pacing {
  readonly connect: () => Promise<Connection>;
  /** After an error, rolls back and keeps the connection if it still works, as a pool does. */
  readonly keepsConnection?: boolean;
}

/** Test clients that each send one request at a time, and the list of their acknowledged writes. */
export class Clients<Write> implements AsyncDisposable {
  readonly acknowledged: Write[] = [];
  readonly #loops: Promise<void>[] = [];
  #isStopped = false;

  /**
   * Starts a client that sends one request after another.
   * @param request resolves with the write to add to `acknowledged`, if there is one
   */
  add(pacing: Pacing, request: () => Promise<Write | void>): void {
    this.#loops.push(this.#repeat(pacing, request));
  }

  /** Like {@link add}, for a client that owns a connection and reconnects after an error. */
  addSql(
    { connect, keepsConnection = false, ...pacing }: SqlClient,
    request: (connection: Connection) => Promise<Write | void>,
  ): void {
    let connection: Connection | undefined;
    const loop = this.#repeat(pacing, async () => {
      connection ??= await connect();
      try {
        return this.#isStopped ? undefined : await request(connection);
      } catch (error) {
        const isUsable =
          keepsConnection &&
          (await connection.query('ROLLBACK').then(
            () => true,
            () => false,
          ));
        if (!isUsable) {
          connection.destroy();
          connection = undefined;
        }
        throw error;
      }
    });
    this.#loops.push(loop.finally(() => connection?.destroy()));
  }

  /** Stops the clients, and waits for the requests in flight. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #repeat(
    { pauseMs, errorPauseMs, onError }: Pacing,
    request: () => Promise<Write | void>,
  ): Promise<void> {
    while (!this.#isStopped) {
      try {
        const write = await request();
        if (write !== undefined) this.acknowledged.push(write);
        if (pauseMs !== undefined) await sleep(pauseMs);
      } catch (error) {
        // The outcome of a failed write is unknown, so it is not added to `acknowledged`.
        onError?.(error);
        if (errorPauseMs === undefined) return;
        await sleep(errorPauseMs);
      }
    }
  }
}
