import { ProtocolError } from '../../../common/errors/protocol-error.ts';
import type { Statement } from '../../decide/statements/statement.ts';
import { SessionEnded } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import { COM } from '../../protocol/constants.ts';
import { insertInto } from '../../protocol/large-command.ts';
import { Fields, integer, join } from '../../protocol/packets.ts';
import { FLAGS_OFFSET, PARAMETERS_OFFSET } from '../../protocol/query-attributes.ts';
import { readResponse } from '../../protocol/response.ts';
import type { SessionState } from '../state/state.ts';
import { Cursor } from './cursor.ts';

const CURSOR_FLAG = 1;

/** A COM_STMT_PREPARE command, and the connection on which it succeeded. */
export interface Preparation {
  readonly packet: Buffer;
  readonly statement: Statement;
  /** The session settings on which the statement's meaning depends. */
  readonly parsing: string;
  readonly backend: Backend;
  /** The first packet of the response. */
  readonly header: Buffer;
}

interface ExecuteCommand {
  readonly packet: Buffer;
  readonly statement: Statement;
  readonly prepared: Prepared;
  readonly cursor: Cursor | undefined;
  readonly longData: readonly Buffer[];
}

/**
 * A prepared statement. After a failover, it gets a new statement ID on the new member, but the
 * client keeps using the original ID.
 */
export class Prepared {
  isClosed = false;
  /** The cursor of the most recent execution. */
  cursor: Cursor | undefined;
  readonly parameters: number;
  /** The COM_STMT_PREPARE command. */
  readonly packet: Buffer;
  readonly #statement: Statement;
  readonly #parsing: string;
  #backend: Backend | undefined;
  #id: number;
  #types: Buffer | undefined;
  #longData: Buffer[] = [];
  #longDataBytes = 0;

  constructor({ packet, statement, parsing, backend, header }: Preparation) {
    this.packet = packet;
    this.#statement = statement;
    this.#parsing = parsing;
    this.#backend = backend;
    this.#id = header.readUInt32LE(1);
    this.parameters = header.readUInt16LE(7);
  }

  get bytes(): number {
    return this.packet.length;
  }

  /**
   * Buffers a COM_STMT_SEND_LONG_DATA packet for the next execution.
   * @throws ProtocolError if the buffered bytes exceed `limit`
   */
  addLongData(packet: Buffer, limit: number): void {
    this.#longDataBytes += packet.length;
    if (this.#longDataBytes > limit) throw new ProtocolError('Parameters exceed their size limit');
    this.#longData.push(packet);
  }

  takeLongData(): readonly Buffer[] {
    this.#longDataBytes = 0;
    return this.#longData.splice(0);
  }

  /**
   * Builds the command for one execution of the prepared statement.
   * @param sent the client's COM_STMT_EXECUTE packet
   * @throws ProtocolError
   */
  execution(sent: Buffer): ExecuteCommand {
    const fields = new Fields(sent);
    fields.skip(PARAMETERS_OFFSET);
    const cursor = sent.readUInt8(FLAGS_OFFSET) & CURSOR_FLAG ? new Cursor() : undefined;
    this.cursor = cursor;
    let packet = sent;
    if (this.parameters > 0) {
      // Add the parameter types to every execution. A client sends the types only the first time
      // and when they change, so a new primary would otherwise not know them after a failover.
      fields.skip(Math.ceil(this.parameters / 8));
      const { offset } = fields;
      if (fields.integer(1) === 1) this.#types = Buffer.from(fields.bytes(2 * this.parameters));
      else if (this.#types !== undefined) {
        sent[offset] = 1;
        packet = insertInto(sent, offset + 1, this.#types);
      }
    }
    return {
      packet,
      statement: this.#statement,
      prepared: this,
      cursor,
      longData: this.takeLongData(),
    };
  }

  /** Why the statement would have another meaning if it were prepared again, if it would. */
  obstacleIn(state: SessionState): SessionEnded | undefined {
    if (state.parsingOf(this.#statement) !== this.#parsing)
      return new SessionEnded(
        'a statement was prepared with another schema, sql_mode, character set or type of a user variable',
      );
    if (this.#statement.bindsResults !== true) return undefined;
    return new SessionEnded('a statement was prepared with an earlier result', 'result_lost');
  }

  /** The statement's ID on a connection, if it is already prepared there. */
  knownIdOn(backend: Backend): number | undefined {
    return backend === this.#backend ? this.#id : undefined;
  }

  /**
   * Returns the statement's ID on a connection. Prepares the statement on that connection first if
   * necessary.
   * @throws SessionEnded if the statement cannot be prepared again with the same meaning
   */
  async idOn(backend: Backend, state: SessionState): Promise<number> {
    if (backend === this.#backend) return this.#id;
    const obstacle = this.obstacleIn(state);
    if (obstacle !== undefined) throw obstacle;
    backend.send([this.packet]);
    const { error, packets } = await readResponse(backend, { type: COM.prepare, status: 0 });
    if (error !== undefined) throw new SessionEnded('a statement cannot be prepared again');
    const [header = Buffer.of()] = packets.payloads();
    [this.#backend, this.#id] = [backend, new Fields(header, 1).integer(4)];
    return this.#id;
  }

  /**
   * Deallocates the statement on the member. If a transaction that used the statement is replayed
   * after a failover, the statement is prepared again.
   */
  close(): void {
    this.isClosed = true;
    this.#backend?.send([join([COM.closeStatement], integer(this.#id, 4))]);
    this.#backend = undefined;
  }
}
