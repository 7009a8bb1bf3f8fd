import type { Connection, FieldPacket, QueryResult } from 'mysql2/promise';
import { CLIENT_STATUS } from '../../protocol/constants.ts';
import { SHOP, type GatewayBed } from '../bed.ts';
import type { Step } from './scripts.ts';

export type Outcome =
  | { readonly kind: 'result'; readonly shown: string }
  | {
      readonly kind: 'error';
      readonly shown: string;
      readonly errno: number;
      readonly message: string;
    }
  | { readonly kind: 'closed' };

interface DriverError extends Error {
  readonly errno?: number;
  readonly sqlState?: string;
}

const columnsOf = (fields: unknown): unknown => {
  if (Array.isArray(fields)) return fields.map(columnsOf);
  const { name, columnType, characterSet } = (fields ?? {}) as Partial<FieldPacket>;
  return [name, columnType, characterSet].join();
};

/** A connection with mysql2, which never reconnects. Its outcomes do not name its schema. */
export class Client {
  readonly #connection: Connection;
  readonly #schema: string;

  private constructor(connection: Connection, schema: string) {
    [this.#connection, this.#schema] = [connection, schema];
  }

  static async connect(bed: GatewayBed, port: number, schema: string): Promise<Client> {
    const options = { multipleStatements: true, rowsAsArray: true, dateStrings: true };
    // The gateway does not offer session tracking.
    const flags = ['-SESSION_TRACK'];
    return new Client(await bed.connect({ ...options, flags, port, database: schema }), schema);
  }

  async run(step: Step): Promise<Outcome> {
    try {
      const [results, fields] = (await this.#send(step)) ?? [];
      return { kind: 'result', shown: this.#shown([results, columnsOf(fields)]) };
    } catch (error) {
      const { errno = 0, sqlState, message } = error as DriverError;
      if (sqlState === undefined) return { kind: 'closed' };
      return { kind: 'error', errno, message, shown: this.#shown([errno, sqlState, message]) };
    }
  }

  query(sql: string): Promise<Outcome> {
    return this.run({ via: 'query', sql });
  }

  /** All tables, as this connection sees them. */
  async tables(): Promise<string> {
    const always = await this.query(
      'TABLE item ORDER BY id; TABLE audit ORDER BY id; TABLE counter ORDER BY id',
    );
    const extra = await this.query('TABLE extra ORDER BY id');
    if (always.kind !== 'result' || extra.kind === 'closed')
      throw new Error(`Reading the tables of ${this.#schema} failed`);
    return always.shown + extra.shown;
  }

  /** Resolves when the server has rolled back what was open. */
  async close(): Promise<void> {
    await this.#connection.reset().catch(() => undefined);
    this.#connection.destroy();
  }

  async #send({ via, sql, values = [] }: Step): Promise<[QueryResult, unknown] | undefined> {
    const connection = this.#connection;
    const text = sql.replaceAll('$db', this.#schema);
    if (via === 'query') return connection.query(text);
    if (via === 'execute') return connection.execute(text, [...values]);
    if (via === 'unprepare') connection.unprepare(text);
    else if (via === 'ping') await connection.ping();
    else if (via === 'reset') await connection.reset();
    else await connection.changeUser({ ...SHOP, database: this.#schema });
    return undefined;
  }

  #shown(value: unknown): string {
    return JSON.stringify(value, (name, one: unknown) => {
      // Without session tracking, mysql2 takes the length of `info` for its first character.
      if (name === 'info') return /R.*/.exec(String(one))?.[0] ?? '';
      return name === 'serverStatus' ? Number(one) & CLIENT_STATUS : one;
    }).replaceAll(this.#schema, '$db');
  }
}
