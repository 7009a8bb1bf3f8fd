import { createInterface } from 'node:readline';
import type { ConnectionOptions } from 'mysql2/promise';
import { gatewayOf } from '../../gateway/listener/connection-id.ts';
import { Child, type Launch } from '../gateway/child.ts';
import { REQUEST_MS } from '../gateway/journal.ts';
import type { Command, Response } from './client-process.ts';

/** The machine or pod on which the SQL clients run. */
export interface Host extends AsyncDisposable {
  /** The command that starts client-process.ts on this host. */
  readonly launch: Launch;
  /** The address that all gateways share, as seen from this host. */
  readonly address: { readonly host: string; readonly port: number };
}

/** An error that the driver reported. Timeouts are thrown as a plain Error instead. */
export class SqlError extends Error {
  readonly errno: number;
  readonly isClosed: boolean;

  constructor({ error, errno, isClosed }: Extract<Response, { error: string }>) {
    super(error);
    this.errno = errno;
    this.isClosed = isClosed;
  }
}

export interface FleetConnection {
  /** The index of the gateway that accepted the connection. */
  readonly gateway: number;
  /**
   * Runs a statement.
   * @returns the first value of the result set (0 if there are no rows), or the ID of the inserted
   * row
   */
  readonly run: (sql: string, ...values: (string | number)[]) => Promise<number>;
  /** Closes the connection, and opens it again on any gateway. `gateway` is not updated. */
  readonly reopen: () => Promise<unknown>;
}

const LOGINS_TO_FIND_GATEWAY = 100;

/** TLS connections to the gateways, held by a child process that is killed on disposal. */
export class Connections implements AsyncDisposable {
  readonly #child: Child;
  readonly #login: ConnectionOptions;
  readonly #pending = new Map<number, PromiseWithResolvers<Response>>();
  #count = 0;
  #exit: Error | undefined;

  constructor({ launch, address }: Host, account: ConnectionOptions) {
    // Skip certificate verification: a user-supplied certificate may not cover this address, and
    // the account is temporary.
    const ssl = { rejectUnauthorized: false };
    this.#login = { ...address, ...account, ssl, connectTimeout: 60_000 };
    this.#child = new Child(launch);
    createInterface(this.#child.process.stdout).on('line', (line) => {
      // Ignore an incomplete line, which a killed process may leave.
      if (!line.endsWith('}')) return;
      const response = JSON.parse(line) as Response;
      this.#pending.get(response.id)?.resolve(response);
    });
    void this.#child.ended.then(() => {
      this.#exit = new Error(`The process of the SQL clients exited: ${this.#child.errors}`);
      for (const { reject } of this.#pending.values()) reject(this.#exit);
    });
  }

  /**
   * Opens a connection to a gateway.
   * @param wanted the index of the gateway to connect to; defaults to any gateway
   */
  async open(wanted?: number): Promise<FleetConnection> {
    const connection = (this.#count += 1);
    const reopen = (): Promise<number> => this.#send({ connection, login: this.#login });
    for (let attempt = 0; attempt < LOGINS_TO_FIND_GATEWAY; attempt += 1) {
      const gateway = gatewayOf(await reopen());
      if (gateway === (wanted ?? gateway))
        return {
          gateway,
          reopen,
          run: (sql, ...values) => this.#send({ connection, sql, values }),
        };
    }
    throw new Error(`No connection reached gateway-${wanted}. Set gateway.replicas to 2.`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child[Symbol.asyncDispose]();
  }

  async #send(command: Command): Promise<number> {
    if (this.#exit !== undefined) throw this.#exit;
    const id = (this.#count += 1);
    const pending = Promise.withResolvers<Response>();
    this.#pending.set(id, pending);
    const timeout = setTimeout(
      () => pending.reject(new Error(`No response within ${REQUEST_MS / 1000} s`)),
      REQUEST_MS,
    );
    this.#child.process.stdin.write(`${JSON.stringify({ id, ...command })}\n`);
    try {
      const response = await pending.promise;
      if ('error' in response) throw new SqlError(response);
      return response.value;
    } finally {
      clearTimeout(timeout);
      this.#pending.delete(id);
    }
  }
}
