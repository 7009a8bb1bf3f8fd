import type { Dialect } from '../../../common/sql/tokenizer.ts';
import { asksForPosition } from '../../binlog/positions.ts';
import { Replication } from '../../binlog/replication.ts';
import { REPLICATION } from '../../binlog/request.ts';
import { describe } from '../../decide/statements/describe.ts';
import { Shapes, SHORT_BYTES } from '../../decide/statements/shapes.ts';
import { plainStatement, type Statement } from '../../decide/statements/statement.ts';
import { FIRST_CONNECTION_ID } from '../../listener/connection-id.ts';
import { CAPABILITY, COM, ERRNO, HEADER, STATUS } from '../../protocol/constants.ts';
import {
  addStatus,
  errorPacket,
  Fields,
  join,
  Packets,
  queryPacket,
} from '../../protocol/packets.ts';
import {
  executionWithoutAttributes,
  queryWithoutAttributes,
} from '../../protocol/query-attributes.ts';
import type { Wire } from '../../protocol/wire.ts';
import { withPlaceholderEngine } from '../../rewrite/view-placeholder.ts';
import { inTurns } from '../../turns.ts';
import type { RecoveryCoordinator } from '../recovery/coordinator.ts';
import { MemoryTables } from '../state/memory-tables.ts';
import { withoutTracking } from '../state/tracking-variables.ts';
import { signal, type Command } from './command.ts';
import { killSession, killThread } from './kill.ts';
import { Prepared } from './prepared.ts';
import { Review } from './review.ts';

/**
 * The size of the largest multi-statement query that the gateway splits. A query is split if it
 * contains a statement that the gateway must handle itself. The limit bounds the cost of parsing
 * each part again.
 */
const SPLIT_BYTES = 4096;

const USE = plainStatement('set');
const PING = Buffer.of(COM.ping);

const UNKNOWN_COMMAND = [errorPacket(ERRNO.unknownCommand, '08S01', 'Unknown command')];
const UNKNOWN_STATEMENT = [
  errorPacket(ERRNO.unknownStatement, 'HY000', 'Unknown prepared statement handler'),
];
const TOO_FEW_VALUES = signal(
  ERRNO.wrongArguments,
  'HY000',
  'Incorrect arguments to COM_STMT_EXECUTE',
);
const READ_PORT = signal(
  ERRNO.readOnly,
  'HY000',
  "The gateway's read port accepts only statements that read. Use its write port",
);

type Reply = Packets | Promise<Packets>;

const shapes = new Shapes();

/** Describes COM_FIELD_LIST as a query of its table. */
function listingColumns(packet: Buffer): Statement {
  const [table = ''] = packet.toString('latin1', 1).toLowerCase().split('\0');
  return { ...plainStatement('read'), isQuery: true, names: new Set([table]) };
}

/** Dispatches a client's commands by type. An instance lasts until the connection is reset. */
export class Commands {
  readonly coordinator: RecoveryCoordinator;
  readonly replication: Replication;
  /**
   * Whether to close the connection after this response: the client has sent `COMMIT RELEASE` or
   * `ROLLBACK RELEASE`, or requested the binary log or a clone.
   */
  isReleased = false;
  /** The COM_QUERY or COM_STMT_PREPARE with the text of the command that is being served. */
  sqlPacket: Buffer | undefined;
  readonly #client: Wire;
  readonly #prepared = new Map<number, Prepared>();
  readonly #memoryTables: MemoryTables;
  readonly #review: Review;
  readonly #hasAttributes: boolean;
  #lastId = 0;

  constructor(coordinator: RecoveryCoordinator, client: Wire, capabilities: number) {
    this.#hasAttributes = (capabilities & CAPABILITY.queryAttributes) !== 0;
    this.coordinator = coordinator;
    this.#client = client;
    this.#memoryTables = new MemoryTables(coordinator);
    this.#review = new Review(coordinator, this.#memoryTables);
    this.replication = new Replication(coordinator, client, (packet) => this.#query(packet));
  }

  /**
   * Serves one client command.
   * @returns the response packets that have not been streamed to the client yet, if any
   * @throws SessionEnded if the session cannot continue, or ProtocolError if a packet is invalid
   */
  serve(sent: Buffer): Reply {
    const [type] = sent;
    const packet = type === COM.query && this.#hasAttributes ? queryWithoutAttributes(sent) : sent;
    if (type === COM.query || type === COM.prepare) this.sqlPacket = packet;
    else if (type === COM.execute && packet.length > 4)
      this.sqlPacket = this.#prepared.get(packet.readUInt32LE(1))?.packet;
    // A pool's pings do not count as work.
    const catchingUp = type === COM.ping ? undefined : this.#wake();
    return catchingUp?.then(() => this.#serve(packet)) ?? this.#serve(packet);
  }

  get prepared(): IteratorObject<Prepared> {
    return this.#prepared.values();
  }

  /** Ends the shard's rest. @returns a promise if the command must wait for what has gone stale */
  #wake(): Promise<void> | undefined {
    const { context, identity } = this.coordinator.connector;
    context.activity.note();
    const catchingUp = context.programs.catchUp(identity.isReadOnly);
    // A frozen primary delays both, so they must not wait in sequence.
    if (catchingUp !== undefined && identity.isReadOnly) void context.replicas.use();
    return catchingUp;
  }

  #serve(packet: Buffer): Reply {
    // Reconnect first, because the meaning of a statement can depend on the member's version.
    if (this.coordinator.isDetached)
      return this.coordinator.attach().then(() => this.#serve(packet));
    switch (packet[0] ?? 0) {
      case COM.query:
        return asksForPosition(packet)
          ? this.replication.showPosition(packet)
          : this.#query(packet);
      case COM.prepare:
        return this.#prepare(packet);
      case COM.execute:
      case COM.fetch:
      case COM.sendLongData:
      case COM.closeStatement:
      case COM.resetStatement:
        return this.#onPrepared(packet);
      case COM.initDb:
        return this.coordinator.serve({ packet, statement: USE });
      case COM.setOption:
        return this.#setOption(packet);
      case COM.fieldList:
        return this.#review.open({ packet }, listingColumns(packet));
      case COM.ping:
      case COM.statistics:
        return this.coordinator.serve({ packet });
      case REPLICATION.registerReplica:
        // Send a ping instead of COM_REGISTER_SLAVE, because the operator would count a registered
        // client as a replica.
        return this.coordinator.serve({ packet: PING });
      case REPLICATION.dump:
      case REPLICATION.dumpGtid:
        this.isReleased = true;
        return this.replication.dump(packet);
      case COM.clone:
        this.isReleased = true;
        return this.replication.clone();
      default:
        return Packets.of(UNKNOWN_COMMAND);
    }
  }

  get #dialect(): Dialect {
    const { link, recorder } = this.coordinator;
    return recorder.state.dialectOn(link.backend.version);
  }

  #describe(packet: Buffer): Statement | Promise<Statement> {
    const sql = packet.subarray(1);
    return sql.length > SHORT_BYTES
      ? inTurns(describe(sql, this.#dialect))
      : shapes.describe(sql, this.#dialect);
  }

  /** Applies the gateway's rewrites to a command before it is sent to the member. */
  #forMember(packet: Buffer, statement: Statement): Buffer {
    const sent = withPlaceholderEngine(withoutTracking(packet, statement), statement);
    return this.#memoryTables.substitute(sent, statement, this.#dialect);
  }

  #isRefused({ isReadOnly }: Statement): boolean {
    return this.coordinator.connector.identity.isReadOnly && isReadOnly !== true;
  }

  #query(packet: Buffer): Promise<Packets> {
    const described = this.#describe(packet);
    return described instanceof Promise
      ? described.then((statement) => this.#dispatch(packet, statement))
      : this.#dispatch(packet, described);
  }

  #dispatch(packet: Buffer, statement: Statement): Promise<Packets> {
    const { coordinator } = this;
    const { kill, splitAt } = statement;
    if (
      splitAt !== undefined &&
      coordinator.connector.choices & CAPABILITY.multiStatements &&
      packet.length < SPLIT_BYTES
    )
      return this.#inTwoParts(packet, 1 + splitAt);
    if (kill?.id !== undefined && kill.id >= FIRST_CONNECTION_ID)
      return killSession(coordinator, statement, kill);
    if (this.#isRefused(statement)) return this.coordinator.serve(READ_PORT);
    if (kill?.id !== undefined) return killThread(coordinator, { packet, statement }, kill.id);
    if (statement.releases === true) return this.#release(statement);
    return this.#run({ packet: this.#forMember(packet, statement), statement });
  }

  #run(command: Command): Promise<Packets> {
    return this.#review.intercept(command) ?? this.coordinator.serve(command);
  }

  /**
   * Runs `COMMIT RELEASE` or `ROLLBACK RELEASE` without `RELEASE`. Otherwise the member would close
   * the connection before the gateway could confirm the commit.
   */
  async #release(statement: Statement): Promise<Packets> {
    const packets = await this.coordinator.serve({
      packet: queryPacket(statement.kind),
      statement,
    });
    this.isReleased = packets.firstByte === HEADER.ok;
    return packets;
  }

  /** Runs a multi-statement query in two parts. Like MySQL, stops at the first error. */
  async #inTwoParts(packet: Buffer, offset: number): Promise<Packets> {
    const first = await this.#query(packet.subarray(0, offset));
    const end = first.payloads().at(-1);
    if (end === undefined || end[0] === HEADER.error || this.isReleased) return first;
    addStatus(end, STATUS.moreResults);
    this.#client.forward(first);
    return this.#query(join([COM.query], packet.subarray(offset)));
  }

  async #prepare(sent: Buffer): Promise<Packets> {
    const statement = await this.#describe(sent);
    if (this.#isRefused(statement)) return this.coordinator.serve(READ_PORT);
    const packet = this.#forMember(sent, statement);
    const parsing = this.coordinator.recorder.state.parsingOf(statement);
    const packets = await this.#review.open({ packet, preparing: statement }, statement);
    const [header] = packets.payloads();
    if (header?.[0] !== HEADER.ok) return packets;
    const { link } = this.coordinator;
    this.#lastId += 1;
    this.#prepared.set(
      this.#lastId,
      new Prepared({ packet, statement, parsing, backend: link.backend, header }),
    );
    header.writeUInt32LE(this.#lastId, 1);
    return packets;
  }

  #onPrepared(packet: Buffer): Reply {
    const { link } = this.coordinator;
    const id = new Fields(packet, 1).integer(4);
    const prepared = this.#prepared.get(id);
    if (packet[0] === COM.sendLongData) {
      prepared?.addLongData(packet, 2 * link.entry.maxPacketBytes);
      return Packets.NONE;
    }
    if (packet[0] === COM.fetch && prepared !== undefined) return this.#fetch(packet, prepared, id);
    const hadCursor = prepared?.cursor?.close(link) === true;
    if (packet[0] === COM.closeStatement) {
      prepared?.close();
      this.#prepared.delete(id);
      return Packets.NONE;
    }
    if (prepared === undefined) return Packets.of(UNKNOWN_STATEMENT);
    if (packet[0] === COM.execute) return this.#execute(packet, prepared);
    prepared.takeLongData();
    // Without an open cursor, a ping has the same response and effect as COM_STMT_RESET.
    return this.coordinator.serve(hadCursor ? { packet, prepared } : { packet: PING });
  }

  #execute(sent: Buffer, prepared: Prepared): Promise<Packets> {
    const packet = this.#hasAttributes
      ? executionWithoutAttributes(sent, prepared.parameters)
      : sent;
    return this.#run(packet === undefined ? TOO_FEW_VALUES : prepared.execution(packet));
  }

  #fetch(packet: Buffer, prepared: Prepared, id: number): Promise<Packets> {
    const { coordinator } = this;
    const { cursor } = prepared;
    if (cursor?.isOpen !== true)
      return coordinator.serve(
        signal(ERRNO.noOpenCursor, 'HY000', `The statement (${id}) has no open cursor.`),
      );
    const statement = cursor.statementIn(coordinator.recorder.log);
    return coordinator.serve({ packet, prepared, cursor, ...(statement && { statement }) });
  }

  async #setOption(packet: Buffer): Promise<Packets> {
    const { connector } = this.coordinator;
    const isOn = new Fields(packet, 1).integer(2) === 0;
    const packets = await this.coordinator.serve({ packet });
    if (packets.firstByte === HEADER.error) return packets;
    connector.choices &= ~CAPABILITY.multiStatements;
    if (isOn) connector.choices |= CAPABILITY.multiStatements;
    return packets;
  }
}
