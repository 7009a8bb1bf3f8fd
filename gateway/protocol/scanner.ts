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

/** What a scan must know of the command. */
export interface Request {
  /** The command byte. */
  readonly type: number;
  /** The session's status before the command. */
  readonly status: number;
  /** For {@link Response.reports}. */
  readonly detail?: Detail | undefined;
  /** It requests a cursor, or fetches from one. */
  readonly usesCursor?: boolean;
}

/** The response to one command. The numbers are those of its last result. */
export interface Response {
  /** For the client. Those that the sink has received are missing. */
  packets: Packets;
  error?: ServerError;
  status: number;
  warnings: number;
  /** -1 after rows or an error, like `ROW_COUNT()`. */
  affectedRows: bigint;
  insertId: bigint;
  info: string;
  /** How many result sets and OK packets it has. */
  results: number;
  /** The status flags that its packets lack until their checksum is taken. */
  readonly advisory: { readonly offset: number; readonly flags: number }[];
  readonly tracked: Tracked;
  /** For a client with session tracking. Those that the sink has received are missing. */
  readonly reports: Report[];
  /** The member has kept rows for COM_STMT_FETCH. */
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

/** From the start of the packet's header. */
const EOF_STATUS_OFFSET = 7;

/** A row can begin with the byte of EOF only if it fills a packet. */
const isEnd = (first: number, length: number): boolean =>
  first === HEADER.error || (first === HEADER.eof && length < MAX_PAYLOAD);

/**
 * Why a scan has stopped.
 * - `starved`: the next packet is incomplete.
 * - `full`: it has reached its limit among rows.
 * - `file`: the next packet requests a file.
 */
type Stop = 'done' | 'starved' | 'full' | 'file';

/**
 * Finds the end of a response in an inbox, and translates it there. It reads only the header and the
 * first byte of a row. Where it stops for its limit does not depend on how the bytes have arrived.
 *
 * Members send the current format: without EOF packets, and with session tracking. Clients get the
 * older one, which every driver reads. What they track is added after the checksum.
 */
export class Scanner {
  readonly response: Response;
  readonly #inbox: Inbox;
  readonly #type: number;
  readonly #detail: Detail | undefined;
  readonly #usesCursor: boolean;
  #expects: 'result' | 'definitions' | 'rows' | 'nothing';
  /** So many bytes at the start of the inbox are ready for the client. */
  #scanned = 0;
  /** The number of definitions that are missing in the current group, and in the next. */
  #definitions = 0;
  #laterDefinitions = 0;
  /** The offset of the EOF packet before the current rows, until it is flushed. */
  #afterColumns: number | undefined;
  /** For the EOF packet after definitions. Only a preparation announces them. */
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

  /** Continues with what has arrived. @throws ProtocolError */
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

  /** Hands over the scanned packets of an incomplete response. */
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

  /** Only their end identifies them, and the EOF packet before their row needs that flag. */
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
    // Drivers recognize the OUT parameters of a procedure there.
    if (this.#afterColumns !== undefined) this.#putStatus(this.#afterColumns + EOF_STATUS_OFFSET);
    this.#afterColumns = undefined;
    this.#expects = response.status & STATUS.moreResults ? 'result' : 'nothing';
  }

  /** If a stored program handles an error among rows, MySQL ends them in the older format. */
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

  /** Reads the OK packet that ends a result, and leaves what the client gets in its place. */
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

  /** They fill the rest of the packet. @returns those that the client may want */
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
    // A cursor inside a stored program sets the flag too, on ordinary results.
    const flags = status & (STATUS.cursorExists | STATUS.moreResults);
    response.hasCursor = this.#usesCursor && flags === STATUS.cursorExists;
    // A single EOF packet follows the columns of a cursor.
    const surplus = response.hasCursor && this.#isBeforeRows ? 4 + EOF_BYTES : 0;
    this.#scanned -= surplus;
    this.#keepAdvisory(this.#scanned + EOF_STATUS_OFFSET, status);
    this.#putEof(surplus + 4 + length, response.warnings);
  }

  #keepAdvisory(offset: number, status: number): void {
    const flags = status & ~(STABLE_STATUS | STATUS.sessionStateChanged);
    if (flags !== 0) this.response.advisory.push({ offset, flags });
  }

  /** Those of the next packet. */
  #fields(length: number): Fields {
    const at = this.#inbox.start + this.#scanned + 4;
    return new Fields(this.#inbox.bytes, at, at + length);
  }

  /** Turns the next bytes into a packet of this length, and passes it. @returns where its payload is */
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
