import { ServerError } from '../errors.ts';
import { COM, HEADER, MAX_PAYLOAD, STABLE_STATUS, STATUS } from './constants.ts';
import type { Inbox } from './inbox.ts';
import { EOF_BYTES, Fields, lengthAt, Packets, writeEof, writeLength } from './packets.ts';
import {
  nothingTracked,
  readChanges,
  readTrackers,
  type Detail,
  type Report,
  type Tracked,
} from './trackers.ts';

/** Describes the command whose response is scanned. */
export interface Request {
  /** The command byte. */
  readonly type: number;
  /** The session's MySQL server status flags before the command. */
  readonly status: number;
  /** Which session state changes to collect in {@link Response.reports}. */
  readonly detail?: Detail | undefined;
  /** Whether the command opens a cursor or fetches from one. */
  readonly usesCursor?: boolean;
}

/** The response to one command. The status and the counts are those of its last result. */
export interface Response {
  /** The packets for the client, except those of a large result that were already streamed. */
  packets: Packets;
  error?: ServerError;
  status: number;
  warnings: number;
  /** The number of affected rows. Like `ROW_COUNT()`, this is -1 after a result set or an error. */
  affectedRows: bigint;
  insertId: bigint;
  info: string;
  /** The number of result sets and OK packets in the response. */
  results: number;
  /**
   * Informational status flags, such as "no index used", with their offsets. These flags can differ
   * when a statement is replayed, so they must not affect the checksum that compares the two
   * responses. They are removed from the packets, and put back after the checksum is computed.
   */
  readonly advisory: { readonly offset: number; readonly flags: number }[];
  readonly tracked: Tracked;
  /**
   * The session state changes for a client that uses session tracking. Excludes the changes that
   * were already streamed with earlier packets.
   */
  readonly reports: Report[];
  /** Whether the member has an open cursor, whose rows can be read with COM_STMT_FETCH. */
  hasCursor: boolean;
}

const NO_COUNT = -1n;
const NO_CHANGES: Report['changes'] = [];

export const emptyResponse = (status: number): Response => ({
  packets: Packets.NONE,
  status,
  warnings: 0,
  affectedRows: NO_COUNT,
  insertId: 0n,
  info: '',
  results: 0,
  advisory: [],
  tracked: nothingTracked(),
  reports: [],
  hasCursor: false,
});

/** The offset of an EOF packet's status flags, from the start of the packet header. */
const EOF_STATUS_OFFSET = 7;

/**
 * Whether a packet ends the rows of a result set. A row can also begin with the EOF byte, but only
 * in a packet of the maximum length, so the length tells the two apart.
 */
const isEnd = (first: number, length: number): boolean =>
  first === HEADER.error || (first === HEADER.eof && length < MAX_PAYLOAD);

/**
 * Why a scan has stopped.
 * - `starved`: the next packet is incomplete.
 * - `full`: the scan reached its byte limit in the middle of the rows.
 * - `file`: the next packet requests a file from the client, for LOAD DATA LOCAL.
 */
type Stop = 'done' | 'starved' | 'full' | 'file';

/**
 * Finds the end of a MySQL response in a receive buffer, and converts the response in place for the
 * client. Members send the current protocol format, which has session tracking and no EOF packets.
 * Clients get the older format, which every driver can read.
 *
 * Only the header and the first byte of each row are read. A scan that reaches the byte limit
 * always stops at the same point, however the input was chunked. Session state changes are added
 * later for clients that track them, so they do not affect the checksum that compares a response
 * with its replay.
 */
export class Scanner {
  readonly response: Response;
  readonly #inbox: Inbox;
  readonly #type: number;
  readonly #detail: Detail | undefined;
  readonly #usesCursor: boolean;
  #expects: 'result' | 'definitions' | 'rows' | 'nothing';
  /**
   * The number of bytes at the start of the receive buffer (`#inbox`) that are ready to send to the
   * client.
   */
  #scanned = 0;
  /**
   * The number of definition packets still expected in the current list (of parameters or columns).
   * `#laterDefinitions` is the number in the next list.
   */
  #definitions = 0;
  #laterDefinitions = 0;
  /**
   * The offset of the EOF packet between the column definitions and the current rows. Undefined
   * once that packet has been flushed.
   */
  #afterColumns: number | undefined;
  /**
   * The warning count to put in the EOF packet that follows column or parameter definitions. It
   * stays 0 except for COM_STMT_PREPARE, because only that response gives the count before the
   * definitions.
   */
  #earlyWarnings = 0;
  #isRowContinued = false;

  constructor(inbox: Inbox, { type, status, detail, usesCursor = false }: Request) {
    this.#usesCursor = usesCursor;
    this.#detail = detail;
    this.response = emptyResponse(status);
    this.#inbox = inbox;
    this.#type = type;
    this.#expects = type === COM.fieldList || type === COM.fetch ? 'rows' : 'result';
  }

  /**
   * Continues the scan with the bytes received so far.
   * @throws ProtocolError
   */
  scan(limitBytes: number): Stop {
    while (this.#expects !== 'nothing') {
      const isFull = this.#expects === 'rows' && this.#scanned >= limitBytes && !this.#isBeforeRows;
      if (isFull && !this.#mayBeOutParameters) return 'full';
      const { bytes, start, end } = this.#inbox;
      const at = start + this.#scanned;
      if (at + 4 > end) return 'starved';
      const length = lengthAt(bytes, at);
      if (at + 4 + length > end) return 'starved';
      const first = length === 0 ? -1 : (bytes[at + 4] ?? -1);
      if (isFull && !this.#endsOutParameters(first, length)) return 'full';
      if (this.#expects === 'rows') this.#row(first, length);
      else if (this.#expects === 'definitions') this.#definition(length);
      else if (first === HEADER.localFile) return 'file';
      else this.#begin(first, length);
    }
    this.response.packets = new Packets(this.#inbox.take(this.#scanned));
    return 'done';
  }

  /**
   * Removes and returns the packets scanned so far, so that they can be sent before the response is
   * complete.
   */
  flush(): Packets {
    const packets = new Packets(this.#inbox.take(this.#scanned));
    this.response.advisory.length = 0;
    this.#afterColumns = undefined;
    this.#scanned = 0;
    return packets;
  }

  get #isBeforeRows(): boolean {
    return this.#afterColumns === this.#scanned - 4 - EOF_BYTES;
  }

  /**
   * Whether the current result set may hold a procedure's OUT parameters. MySQL flags OUT
   * parameters only in the last packet, but clients also need the flag in the EOF packet before the
   * row. That EOF packet therefore cannot be flushed yet.
   */
  get #mayBeOutParameters(): boolean {
    return this.#type === COM.execute && this.#afterColumns !== undefined && !this.#isRowContinued;
  }

  #endsOutParameters(first: number, length: number): boolean {
    if (first !== HEADER.eof) return false;
    const fields = this.#fields(length);
    fields.skip(EOF_STATUS_OFFSET - 4);
    return (fields.integer(2) & STATUS.outParameters) !== 0;
  }

  #begin(first: number, length: number): void {
    const type = this.#type;
    const hasOwnFormat = type === COM.prepare || type === COM.statistics;
    const isOk = first === HEADER.ok || isEnd(first, length);
    if (first === HEADER.error || (isOk && !hasOwnFormat)) return this.#end(first, length);
    const fields = this.#fields(length);
    this.#scanned += 4 + length;
    if (type === COM.statistics) return this.#expect(0);
    if (type !== COM.prepare) return this.#expect(fields.length());
    fields.skip(5);
    const columns = fields.integer(2);
    const parameters = fields.integer(2);
    fields.skip(1);
    this.#earlyWarnings = fields.integer(2);
    if (parameters > 0) this.#laterDefinitions = columns;
    return this.#expect(parameters > 0 ? parameters : columns);
  }

  #expect(definitions: number): void {
    const hasRows = this.#type !== COM.prepare && this.#type !== COM.statistics;
    this.#definitions = definitions;
    this.#expects = definitions > 0 ? 'definitions' : hasRows ? 'rows' : 'nothing';
  }

  #definition(length: number): void {
    this.#scanned += 4 + length;
    this.#definitions -= 1;
    if (this.#definitions > 0) return;
    this.#afterColumns = this.#scanned;
    this.#putEof(0, this.#earlyWarnings);
    this.#expect(this.#laterDefinitions);
    this.#laterDefinitions = 0;
  }

  #row(first: number, length: number): void {
    if (!this.#isRowContinued && isEnd(first, length)) this.#end(first, length);
    else {
      this.#isRowContinued = length === MAX_PAYLOAD;
      this.#scanned += 4 + length;
    }
  }

  #end(first: number, length: number): void {
    const { response } = this;
    if (first === HEADER.error) {
      response.error = new ServerError(this.#fields(length).bytes(length));
      response.affectedRows = NO_COUNT;
      this.#scanned += 4 + length;
      this.#expects = 'nothing';
      return;
    }
    if (length === EOF_BYTES) this.#abandonedResult();
    else this.#ok(length, first === HEADER.eof);
    // Copy the final status flags into the EOF packet after the column definitions, because drivers
    // look there to recognize a procedure's OUT parameters.
    if (this.#afterColumns !== undefined) this.#putStatus(this.#afterColumns + EOF_STATUS_OFFSET);
    this.#afterColumns = undefined;
    this.#expects = response.status & STATUS.moreResults ? 'result' : 'nothing';
  }

  /**
   * Handles a result set that was cut short because a stored program caught an error. MySQL ends
   * such a result set with a legacy EOF packet instead of an OK packet.
   */
  #abandonedResult(): void {
    const { response } = this;
    const fields = this.#fields(EOF_BYTES);
    fields.skip(1);
    response.warnings = fields.integer(2);
    const status = fields.integer(2);
    response.status = status & STABLE_STATUS;
    response.affectedRows = NO_COUNT;
    response.results += 1;
    this.#endRows(EOF_BYTES, status);
  }

  /** Parses the OK packet that ends a result, and replaces it with the packet for the client. */
  #ok(length: number, hasRows: boolean): void {
    const { response } = this;
    const fields = this.#fields(length);
    const payloadAt = fields.offset;
    fields.skip(1);
    const affectedRows = fields.bigInteger();
    const insertId = fields.bigInteger();
    const statusAt = fields.offset;
    const status = fields.integer(2);
    response.status = status & STABLE_STATUS;
    response.warnings = fields.integer(2);
    response.affectedRows = hasRows ? NO_COUNT : affectedRows;
    if (insertId !== 0n) response.insertId = insertId;
    response.info = fields.isAtEnd ? '' : fields.text('latin1');
    response.results += 1;
    const keptBytes = (response.info === '' ? statusAt + 4 : fields.offset) - payloadAt;
    const hasChanges = (status & STATUS.sessionStateChanged) !== 0 && fields.length() > 0;
    const changes = hasChanges ? this.#trackers(fields) : NO_CHANGES;
    if (this.#detail !== undefined && (!hasRows || changes.length > 0))
      response.reports.push({ okAt: hasRows ? undefined : this.#scanned, changes });

    if (hasRows) this.#endRows(length, status);
    else {
      const offset = this.#scanned + 4 + statusAt - payloadAt;
      this.#keepAdvisory(offset, status);
      this.#putStatus(offset);
      this.#put(4 + length, keptBytes);
    }
  }

  /**
   * Parses the session tracking data at the end of an OK packet.
   * @returns the session state changes that the client may be tracking
   */
  #trackers(fields: Fields): Report['changes'] {
    const { tracked } = this.response;
    const { offset } = fields;
    readTrackers(fields, tracked);
    const hasSettings = tracked.variables.length > 0 || tracked.schema !== undefined;
    if (this.#detail === undefined || (this.#detail === 'settings' && !hasSettings))
      return NO_CHANGES;
    fields.offset = offset;
    return readChanges(fields);
  }

  #endRows(length: number, status: number): void {
    const { response } = this;
    // Trust the `cursorExists` flag only for commands that open or fetch from a cursor. A cursor
    // inside a stored program also sets the flag on ordinary results.
    const flags = status & (STATUS.cursorExists | STATUS.moreResults);
    response.hasCursor = this.#usesCursor && flags === STATUS.cursorExists;
    // When a cursor is opened, clients expect only one EOF packet after the column definitions. The
    // scanner has already inserted one there, so overwrite that packet instead of adding another.
    const surplus = response.hasCursor && this.#isBeforeRows ? 4 + EOF_BYTES : 0;
    this.#scanned -= surplus;
    this.#keepAdvisory(this.#scanned + EOF_STATUS_OFFSET, status);
    this.#putEof(surplus + 4 + length, response.warnings);
  }

  #keepAdvisory(offset: number, status: number): void {
    const flags = status & ~(STABLE_STATUS | STATUS.sessionStateChanged);
    if (flags !== 0) this.response.advisory.push({ offset, flags });
  }

  /** The fields of the next packet. */
  #fields(length: number): Fields {
    const at = this.#inbox.start + this.#scanned + 4;
    return new Fields(this.#inbox.bytes, at, at + length);
  }

  /**
   * Replaces the next `replacedBytes` bytes of the buffer with a packet whose payload has `length`
   * bytes, and advances past that packet.
   * @returns the offset of the payload
   */
  #put(replacedBytes: number, length: number): number {
    this.#inbox.resize(this.#scanned, replacedBytes, 4 + length);
    const at = this.#inbox.start + this.#scanned;
    writeLength(this.#inbox.bytes, at, length);
    this.#scanned += 4 + length;
    return at + 4;
  }

  #putEof(replacedBytes: number, warnings: number): void {
    const at = this.#put(replacedBytes, EOF_BYTES);
    writeEof(this.#inbox.bytes, at, this.response.status, warnings);
  }

  #putStatus(offset: number): void {
    this.#inbox.bytes.writeUInt16LE(this.response.status, this.#inbox.start + offset);
  }
}
