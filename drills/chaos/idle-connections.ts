import { Connections, type FleetConnection } from '../fleet/connections.ts';
import { checkCapacity, createFleetDatabase } from '../fleet/database.ts';
import { CONNECTIONS, forEachIndex, TURN_MS } from '../fleet/fleet.ts';
import { onThisMachine } from '../fleet/local.ts';
import { tableAt } from '../production/schema.ts';
import type { Stage } from '../scenario.ts';

interface Client {
  readonly index: number;
  readonly connection: FleetConnection;
  /** The ID of the last row whose insert was acknowledged. */
  lastId?: number;
}

/**
 * The mostly idle connections of `--production`. Unlike those of a drill's `Fleet`, they last from
 * round to round, and only the lost ones are opened again.
 */
export class IdleConnections implements AsyncDisposable {
  readonly #stage: Stage;
  readonly #connections: Connections;
  /** The clients that have no statement in flight, in the order of their turns. */
  readonly #idle: Client[] = [];
  readonly #violations: string[] = [];

  private constructor(stage: Stage, connections: Connections) {
    this.#stage = stage;
    this.#connections = connections;
  }

  static async open(stage: Stage): Promise<IdleConnections> {
    await checkCapacity(stage, CONNECTIONS);
    const account = await createFleetDatabase(stage, true);
    await using onError = new AsyncDisposableStack();
    const connections = onError.use(new Connections(await onThisMachine(stage.stack), account));
    const pool = new IdleConnections(stage, connections);
    await forEachIndex(stage, CONNECTIONS, 'Opening idle connections', async (index) => {
      const client = { index, connection: await connections.open() };
      await pool.#use(client, true);
      pool.#idle.push(client);
    });
    onError.move();
    return pool;
  }

  /** Uses the connections in turn while `action` runs. Afterward, each reads its last row again. */
  async during<T>(action: () => Promise<T>, isWriting: boolean): Promise<T> {
    const turns: Promise<void>[] = [];
    const timer = setInterval(() => turns.push(this.#takeTurn(isWriting)), TURN_MS);
    const result = await action().finally(() => clearInterval(timer));
    await Promise.all(turns);
    await forEachIndex(this.#stage, this.#idle.length, 'Checking idle connections', async (at) => {
      const client = this.#idle[at];
      if (client === undefined) return;
      await this.#use(client, false).catch(async () => {
        await client.connection.reopen();
        await this.#use(client, true);
      });
    });
    return result;
  }

  /** Returns the first violation since the last call, if any. */
  takeViolations(): readonly string[] {
    return this.#violations.splice(0).slice(0, 1);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#connections[Symbol.asyncDispose]();
  }

  async #takeTurn(isWriting: boolean): Promise<void> {
    const client = this.#idle.shift();
    if (client === undefined) return;
    // A fault may end any connection. The checker's clients judge errors and stalls.
    await this.#use(client, isWriting).catch(() => undefined);
    this.#idle.push(client);
  }

  async #use(client: Client, isWriting: boolean): Promise<void> {
    const { index, connection, lastId } = client;
    const name = `pooled-${index}`;
    // The join only makes MySQL open one of the many tables.
    const read = `SELECT COUNT(*) FROM entry LEFT JOIN ${tableAt(index)} USING (id) WHERE id = ? AND entry.name = ?`;
    if ((await connection.run(read, lastId ?? 0, name)) === 0 && lastId !== undefined)
      this.#violations.push(`lost write: The connection ${name} did not find its row ${lastId}.`);
    if (isWriting)
      client.lastId = await connection.run('INSERT INTO entry (name) VALUES (?)', name);
  }
}
