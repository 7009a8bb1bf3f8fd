import { connect, type Socket } from 'node:net';
import { createConnection, type Connection, type ResultSetHeader } from 'mysql2/promise';
import { gatewayOf } from '../../../gateway/listener/connection-id.ts';
import type { Failure } from '../history.ts';

/** One gateway, or a stock server. All endpoints lead to the same database. */
export interface Endpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly readPort?: number;
  /** If gateways share the ports, the index of the one to use. Clients reconnect until they get it. */
  readonly gateway?: number;
  readonly user: string;
  readonly password: string;
  readonly database: string;
}

/** Long enough to stay connected through a failover, and below the limit of the progress check. */
const STATEMENT_TIMEOUT_MS = 20_000;
const LOGIN_TIMEOUT_MS = 5000;
const LOGIN_ATTEMPTS = 4;

/** An error of the server or the connection, as opposed to a bug in a workload. */
export class SqlError extends Error {
  readonly failure: Failure;

  constructor(cause: unknown) {
    const { errno = 0, code = 'CLOSED', message } = cause as NodeJS.ErrnoException;
    super(message, { cause });
    this.failure = { code: errno > 0 ? errno : code, message };
  }
}

/** A plain mysql2 connection with timeouts. It never repeats a statement. Methods throw SqlError. */
export class Session {
  /** Whether statements with parameters use the binary protocol. */
  isPrepared = false;
  #socket: Socket | undefined;
  #connection: Connection | undefined;

  get isOpen(): boolean {
    return this.#connection !== undefined && this.#socket?.destroyed === false;
  }

  async open({ host, port, gateway, user, password, database }: Endpoint): Promise<void> {
    for (let attempt = 0; attempt < LOGIN_ATTEMPTS; attempt += 1) {
      this.close();
      const stream = connect({ host, port, noDelay: true });
      this.#socket = stream;
      const login = { stream, user, password, database, allowPublicKeyRetrieval: true };
      const connection = await this.#within(LOGIN_TIMEOUT_MS, createConnection(login));
      // The next statement reports the failure of an idle connection.
      connection.on('error', () => undefined);
      this.#connection = connection;
      if (gateway === undefined || gatewayOf(connection.threadId) === gateway) return;
    }
    this.close();
    throw new SqlError(new Error('Only other gateways accepted the connection'));
  }

  /** Closes the socket, which also fails the statement in flight. */
  close(message = 'The client closed the connection'): void {
    this.#socket?.destroy(Object.assign(new Error(message), { code: 'CLOSED' }));
    this.#connection = undefined;
  }

  /** @returns the number of rows that the statement matched, whether or not it changed them */
  async run(sql: string, ...values: number[]): Promise<number> {
    return ((await this.#send(sql, values)) as ResultSetHeader).affectedRows;
  }

  async rows<Row>(sql: string, ...values: number[]): Promise<Row[]> {
    return (await this.#send(sql, values)) as Row[];
  }

  /** Returns the first column of each row. */
  async column<Value = number>(sql: string, ...values: number[]): Promise<Value[]> {
    const rows = await this.rows<object>(sql, ...values);
    return rows.map((row) => Object.values(row)[0] as Value);
  }

  async #send(sql: string, values: number[]): Promise<unknown> {
    const connection = this.#connection;
    if (connection === undefined) throw new SqlError(new Error('The connection is closed'));
    const isBinary = this.isPrepared && values.length > 0;
    const response = isBinary ? connection.execute(sql, values) : connection.query(sql, values);
    return (await this.#within(STATEMENT_TIMEOUT_MS, response))[0];
  }

  async #within<T>(timeoutMs: number, response: Promise<T>): Promise<T> {
    const timer = setTimeout(() => this.close(`No response within ${timeoutMs} ms`), timeoutMs);
    try {
      return await response;
    } catch (error) {
      throw new SqlError(error);
    } finally {
      clearTimeout(timer);
    }
  }
}
