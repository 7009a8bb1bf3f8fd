import type { Named } from '../../../common/sql/token-cursor.ts';
import { Broken, Rejected, Unavailable } from '../errors.ts';
import { distinct, recopyCommand } from '../recopy/names.ts';
import type { MigrationSession } from '../session.ts';
import { versionIn } from '../stream/dump.ts';
import type { Rows } from '../stream/rows.ts';
import { lenientSetting } from './lenient-settings.ts';

const STATEMENT_BYTES = 512 * 1024;
/** The maximum event size, chosen so that its Base64 encoding fits in a JavaScript string. */
const MAX_EVENT_BYTES = 380_000_000;
const ER_UNKNOWN_ERROR = 1105;
/** Retryable MySQL errors: disk full (four codes), lock wait timeout, read-only database. */
const TEMPORARY = new Set([3, 1021, 1026, 1114, 1205, 3989]);

const binlog = (events: Buffer): string => `BINLOG '${events.toString('base64')}'`;
const packetBytes = (eventBytes: number): number => Math.ceil(eventBytes / 3) * 4 + 16;

/** The destination has rejected a row change to one of `tables`. */
export class RowsRejected extends Broken {
  readonly tables: readonly Named[];
  constructor(problem: string, tables: readonly Named[], options: ErrorOptions) {
    super(
      `${problem} To copy the table again, run ${recopyCommand(tables)} and then verify.`,
      options,
    );
    this.tables = tables;
  }
}

/** Applies row events by batching them into BINLOG statements. */
export class RowWriter {
  readonly #session: MigrationSession;
  readonly #separatesTables: boolean;
  readonly #pending: Rows[] = [];
  #bytes = 0;
  #format: Buffer | undefined;
  #maxPacket = 0;

  /** @param separatesTables whether each statement has one table, so that an error identifies it */
  constructor(session: MigrationSession, separatesTables: boolean) {
    this.#separatesTables = separatesTables;
    this.#session = session;
  }

  /**
   * Starts a transaction in which to apply row events.
   * @param format the Format_description event of the binary log that contains the row events
   */
  async begin(format: Buffer): Promise<void> {
    if (format !== this.#format) {
      const setting = await lenientSetting(this.#session);
      if (setting !== undefined)
        throw new Unavailable(
          `Cannot apply changes exactly. Remove the setting ${setting} on the ${this.#session.server.kind}`,
        );
      await this.#session.execute(binlog(format));
      // Reset gtid_next, because the Format_description event makes the session expect an explicit
      // GTID.
      await this.#session.query("SET gtid_next = 'AUTOMATIC'");
      // Turn off Rows_query events, or the server would log the whole BINLOG statement once for
      // each row event in it.
      await this.#session.query('SET binlog_rows_query_log_events = OFF');
      this.#maxPacket = Number(await this.#session.value('SELECT @@max_allowed_packet'));
      this.#format = format;
    }
    // Tell MySQL which version wrote the row events. Otherwise, MySQL guesses which server's table
    // has a generated invisible primary key, and a wrong guess shifts all columns by one. Set the
    // variable for every transaction, because each commit resets it.
    await this.#session.query(`SET immediate_server_version = ${versionIn(format)}`);
    await this.#session.query('BEGIN');
  }

  async write(rows: Rows): Promise<void> {
    const { length } = rows.events;
    if (length > MAX_EVENT_BYTES)
      throw new Broken(
        `A change to one row of ${rows.table} has ${length} bytes. The limit is ${MAX_EVENT_BYTES}.`,
      );
    if (packetBytes(length) > this.#maxPacket)
      throw new Unavailable(
        `A change to ${rows.table} is too large. Raise max_allowed_packet on the ` +
          `${this.#session.server.kind} to ${Math.ceil(packetBytes(length) / 2 ** 20)}M or more`,
      );
    if (packetBytes(this.#bytes + length) > Math.min(STATEMENT_BYTES, this.#maxPacket))
      await this.flush();
    if (this.#separatesTables && this.#pending[0]?.table !== rows.table) await this.flush();
    this.#pending.push(rows);
    this.#bytes += length;
  }

  async flush(): Promise<void> {
    const rows = this.#pending.splice(0);
    this.#bytes = 0;
    if (rows.length === 0) return;
    try {
      await this.#session.execute(binlog(Buffer.concat(rows.map(({ events }) => events))));
    } catch (error) {
      throw error instanceof Rejected ? await this.#explained(error, rows) : error;
    }
  }

  async commit(): Promise<void> {
    // Applying row events sets the session timestamp. Reset it, or a new binary log file would get
    // that old timestamp.
    await this.#session.query('SET timestamp = DEFAULT');
    await this.#session.query('COMMIT').catch((cause: unknown) => {
      // MySQL has accepted the rows, so treat a failed COMMIT as a retryable server failure. The
      // transaction also stores the replication position, so the retry can tell whether the commit
      // took effect.
      throw new Unavailable(`Committing changes failed. ${(cause as Error).message}`, { cause });
    });
  }

  async #explained(cause: Rejected, rows: readonly Rows[]): Promise<Error> {
    // Check first whether the primary was demoted, because a demotion can cause any MySQL error
    // number.
    await this.#session.confirm();
    const tables = [...new Set(rows.map(({ table }) => table))].join(', ');
    const failure = `Applying changes to ${tables} failed. ${cause.message}`;
    if (TEMPORARY.has(cause.errno)) return new Unavailable(failure, { cause });
    const { kind } = this.#session.server;
    const advice =
      cause.errno === ER_UNKNOWN_ERROR
        ? `A column has another type on the ${kind}, or the account lacks a privilege for the table. MySQL's error log there has the reason.`
        : `Check for other writers on the ${kind}, and for a multi-table DELETE from a parent and its cascading child, which MySQL cannot replicate.`;
    return new RowsRejected(`${failure} ${advice}`, distinct(rows.map(({ target }) => target)), {
      cause,
    });
  }
}
