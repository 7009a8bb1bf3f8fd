import { describe, type Statement } from '../decide/statement.ts';
import { CAPABILITY, COM, ERRNO, HEADER, STATUS } from '../protocol/constants.ts';
import { errorPacket, Fields, okPacket, queryPacket } from '../protocol/packets.ts';
import { sessionLock } from './connector.ts';
import { Prepared } from './prepared.ts';
import type { Recoverer } from './recoverer.ts';

/** The connection IDs of gateways begin here, far from those of the members. */
export const FIRST_CONNECTION_ID = 2 ** 30;

const KILL = /^\s*(kill\s+(?:connection\s+|query\s+)?)(\d{10})[\s;]*$/i;

/** mysqldump sends it without having locked anything. */
const UNLOCK = /^unlock tables$/i;

const USE: Statement = { kind: 'set', uses: [] };
const READ_PORT_KINDS = new Set(['read', 'begin', 'commit', 'rollback', 'set']);

const UNKNOWN_COMMAND = [errorPacket(ERRNO.unknownCommand, '08S01', 'Unknown command')];
const UNKNOWN_STATEMENT = [
  errorPacket(ERRNO.unknownStatement, 'HY000', 'Unknown prepared statement handler'),
];
const READ_PORT = [
  errorPacket(
    ERRNO.readOnly,
    'HY000',
    "The gateway's read port accepts only single statements that read. Use its write port",
  ),
];

type Reply = readonly Buffer[] | Promise<readonly Buffer[]>;

/** Translates a client's commands. It lasts until the connection is reset. */
export class Commands {
  readonly recoverer: Recoverer;
  readonly #prepared = new Map<number, Prepared>();
  #lastId = 0;

  constructor(recoverer: Recoverer) {
    this.recoverer = recoverer;
  }

  /** @returns the rest of the response, which may be empty. @throws SessionEnded, ProtocolError */
  serve(packet: Buffer): Reply {
    switch (packet[0] ?? 0) {
      case COM.query:
        return this.#query(packet);
      case COM.prepare:
        return this.#prepare(packet);
      case COM.execute:
      case COM.sendLongData:
      case COM.closeStatement:
      case COM.resetStatement:
        return this.#onPrepared(packet);
      case COM.initDb:
        return this.recoverer.serve({ packet, statement: USE });
      case COM.setOption:
        return this.#setOption(packet);
      case COM.ping:
      case COM.fieldList:
      case COM.statistics:
        return this.recoverer.serve({ packet });
      default:
        return UNKNOWN_COMMAND;
    }
  }

  #describe(sql: string): Statement {
    const { status, isKnown } = this.recoverer.runner.state;
    return describe(sql, { hasEscapes: !(status & STATUS.noBackslashEscapes), isKnown });
  }

  #isRefused({ kind }: Statement): boolean {
    return this.recoverer.connector.identity.isReadOnly && !READ_PORT_KINDS.has(kind);
  }

  #query(packet: Buffer): Reply {
    const sql = packet.toString('latin1', 1);
    const [, kill, id] = KILL.exec(sql) ?? [];
    if (Number(id) >= FIRST_CONNECTION_ID) {
      const thread = `IFNULL(IS_USED_LOCK(${sessionLock(Number(id))}), ${id})`;
      return this.recoverer.serve({ packet: queryPacket(`${kill}${thread}`) });
    }
    const statement = this.#describe(sql);
    const isRefused = this.#isRefused(statement) && !UNLOCK.test(sql);
    return isRefused ? READ_PORT : this.recoverer.serve({ packet, statement });
  }

  async #prepare(packet: Buffer): Promise<readonly Buffer[]> {
    const { literalVariable, ...described } = this.#describe(packet.toString('latin1', 1));
    const statement =
      literalVariable === undefined ? described : { ...described, pin: 'a user variable' };
    if (this.#isRefused(statement)) return READ_PORT;
    const packets = await this.recoverer.serve({ packet });
    const [header] = packets;
    if (header?.[0] !== HEADER.ok) return packets;
    const { link, runner } = this.recoverer;
    const { parsing } = runner.state;
    this.#lastId += 1;
    this.#prepared.set(
      this.#lastId,
      new Prepared({ packet, statement, parsing, backend: link.backend, header }),
    );
    header.writeUInt32LE(this.#lastId, 1);
    return packets;
  }

  #onPrepared(packet: Buffer): Reply {
    const { link, runner } = this.recoverer;
    const id = new Fields(packet, 1).integer(4);
    const prepared = this.#prepared.get(id);
    if (packet[0] === COM.sendLongData) {
      prepared?.addLongData(packet, 2 * link.entry.maxPacketBytes);
      return [];
    }
    if (packet[0] === COM.closeStatement) {
      prepared?.close();
      this.#prepared.delete(id);
      return [];
    }
    if (prepared === undefined) return UNKNOWN_STATEMENT;
    if (packet[0] === COM.execute) return this.recoverer.serve(prepared.execution(packet));
    prepared.takeLongData();
    return [okPacket(runner.state.status)];
  }

  async #setOption(packet: Buffer): Promise<readonly Buffer[]> {
    const { connector } = this.recoverer;
    const isOn = new Fields(packet, 1).integer(2) === 0;
    const packets = await this.recoverer.serve({ packet });
    if (packets[0]?.[0] === HEADER.error) return packets;
    connector.choices &= ~CAPABILITY.multiStatements;
    if (isOn) connector.choices |= CAPABILITY.multiStatements;
    return packets;
  }
}
