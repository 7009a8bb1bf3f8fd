import type { ConnectionOptions } from 'mysql2/promise';
import { gatewayOf } from '../../gateway/listener/connection-id.ts';
import type { Launch } from '../gateway/child.ts';
import { ClientProgram } from '../gateway/client-program.ts';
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
export class Connections extends ClientProgram<Response> {
  readonly #login: ConnectionOptions;
  #count = 0;

  constructor({ launch, address }: Host, account: ConnectionOptions) {
    super(launch, (line) => {
      // Ignore an incomplete line, which a killed process may leave.
      if (!line.endsWith('}')) return undefined;
      const response = JSON.parse(line) as Response;
      return [String(response.id), response];
    });
    // Skip certificate verification: a user-supplied certificate may not cover this address, and
    // the account is temporary.
    const ssl = { rejectUnauthorized: false };
    this.#login = {
      host: address.host,
      port: address.port,
      ...account,
      ssl,
      connectTimeout: 60_000,
    };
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

  async #send(command: Command): Promise<number> {
    const id = (this.#count += 1);
    const response = await this.request(String(id), JSON.stringify({ id, ...command }));
    if ('error' in response) throw new SqlError(response);
    return response.value;
  }
}
