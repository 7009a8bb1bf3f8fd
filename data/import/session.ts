import { connect, type Socket } from 'node:net';
import type { Connection, ResultSetHeader } from 'mysql2/promise';
import { streamOptions } from '../../common/mysql-client/connections/encryption.ts';
import { openBinaryConnection } from '../../common/mysql/binary-connection.ts';
import { bytesOf, textOf } from '../../common/sql/latin1.ts';
import { quoted } from '../../common/sql/quote.ts';
import type { MemberEndpoint } from './cluster.ts';
import { DEFAULT_SETTINGS, type Settings, settingsSql } from './dump/settings.ts';
import { failure } from './errors.ts';

export interface Login {
  readonly user: string;
  readonly password: string;
}

/** The first two settings undo what `init_connect` or a global default may have changed. */
const SETUP = `SET NAMES binary, autocommit = ON, character_set_results = utf8mb4,
  foreign_key_checks = 0, lock_wait_timeout = 30, restrict_fk_on_non_standard_key = OFF,
  sql_notes = 0`;

function translated(cause: unknown): Error {
  const { errno, message } = cause as { readonly errno?: number; readonly message: string };
  return failure(errno, textOf(message), cause);
}

/**
 * A connection that sends a dump's bytes unchanged, which the client library's connections cannot
 * do. Multi-statement queries are disabled. Methods throw SqlError or PrimaryLost.
 */
export class DumpSession {
  readonly #connection: Connection;
  readonly #socket: Socket;
  #settings: Settings | undefined;
  #database: string | undefined;

  private constructor(connection: Connection, socket: Socket) {
    this.#connection = connection;
    this.#socket = socket;
  }

  /**
   * Connects to a member.
   * @param signal closes the connection when aborted
   */
  static async open({ host, port, tls }: MemberEndpoint, login: Login, signal: AbortSignal) {
    const stream = connect({ host, port, signal, noDelay: true });
    try {
      const connection = await openBinaryConnection({
        stream,
        ...login,
        ...streamOptions(tls),
        rowsAsArray: true,
        connectTimeout: 30_000,
      });
      await connection.query(SETUP);
      return new DumpSession(connection, stream);
    } catch (error) {
      stream.destroy();
      throw translated(error);
    }
  }

  /**
   * Runs a statement of the dump.
   * @param bytes the statement as latin1, one character per byte
   */
  async execute(bytes: string, settings: Settings): Promise<ResultSetHeader> {
    if (settings !== this.#settings) await this.#send(settingsSql(settings));
    this.#settings = settings;
    return (await this.#send(bytes)) as ResultSetHeader;
  }

  /** Runs one of holdfast's own statements. @returns its rows, with NULL as an empty string */
  async query(sql: string): Promise<readonly (readonly string[])[]> {
    const isAscii = bytesOf(sql) === sql;
    // Send an ASCII statement without first setting the character set, which makes no difference to
    // ASCII. This matters for SHOW WARNINGS, because a preceding SET would clear the warnings.
    const rows = await (isAscii && this.#settings !== undefined
      ? this.#send(sql)
      : this.execute(bytesOf(sql), DEFAULT_SETTINGS));
    const values = Array.isArray(rows) ? (rows as (string | number | Buffer | null)[][]) : [];
    return values.map((row) => row.map((value) => String(value ?? '')));
  }

  async use(database: string): Promise<void> {
    if (database !== this.#database) await this.query(`USE ${quoted(database)}`);
    this.#database = database;
  }

  [Symbol.dispose](): void {
    this.#connection.destroy();
    this.#socket.destroy();
  }

  async #send(bytes: string): Promise<unknown> {
    try {
      return (await this.#connection.query(bytes))[0];
    } catch (error) {
      throw translated(error);
    }
  }
}
