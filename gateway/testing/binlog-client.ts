import assert from 'node:assert/strict';
import { crc32 } from 'node:zlib';
import { dumpRequest } from '../../common/binlog/dump-request.ts';
import { EVENT } from '../../common/binlog/format.ts';
import {
  bodyOf,
  endOf,
  lengthOf,
  typeOf,
  type BinlogPosition,
} from '../../common/binlog/stream-events.ts';
import { parseGtidSet } from '../../common/gtid/set.ts';
import { valuesIn } from '../binlog/preferences.ts';
import { REPLICATION } from '../binlog/request.ts';
import { ServerError } from '../errors.ts';
import { Backend } from '../members/backend.ts';
import { HEADER, MAX_PAYLOAD } from '../protocol/constants.ts';
import { DEFAULT_COLLATION } from '../protocol/handshake.ts';
import { integer, join, queryPacket } from '../protocol/packets.ts';

export const CDC = { user: 'capture', password: 'capture-password' };

/** A binary log client that reads only on demand, and cannot read compressed transactions. */
export class BinlogClient extends Backend {
  /** The values that tests wrote as `<<token>>`, in the order of the insert events received. */
  readonly tokens: string[] = [];
  readonly types: number[] = [];
  position: BinlogPosition = { file: '', offset: 0 };
  /** The bytes that are expected before each binlog event. */
  prefix: Buffer = Buffer.of(0);
  readonly #tableIds = new Set<number>();

  static async connect(port: number, { user, password } = CDC): Promise<BinlogClient> {
    const client = new BinlogClient({ name: 'source', host: '127.0.0.1', port });
    const account = {
      user: Buffer.from(user),
      password: Buffer.from(password),
      collation: DEFAULT_COLLATION,
      isEncrypted: false,
    };
    await client.logIn({ account, choices: 0, schema: Buffer.alloc(0), ca: '' });
    await client.query('SET @master_binlog_checksum = @@global.binlog_checksum');
    return client;
  }

  /**
   * Reads the current binlog position. Works only through a gateway, because this method relies on
   * the EOF packets that the gateway sends.
   */
  async status(): Promise<BinlogPosition> {
    this.send([queryPacket('SHOW BINARY LOG STATUS')]);
    const packets: Buffer[] = [];
    while (packets.filter(([first]) => first === HEADER.eof).length < 2)
      packets.push(await this.read());
    const [file = '', offset] = valuesIn(packets, 2);
    return { file, offset: Number(offset) };
  }

  /**
   * Requests a binlog dump of the transactions that are not in `gtids`.
   * @param serverId 0 for a non-blocking dump
   */
  after(gtids: string, serverId = 100): this {
    this.send([dumpRequest(serverId, parseGtidSet(gtids))]);
    return this;
  }

  from({ file, offset }: BinlogPosition, serverId = 100): this {
    this.send([join([REPLICATION.dump], integer(offset, 4), [0, 0], integer(serverId, 4), file)]);
    return this;
  }

  /** Reads until the condition holds, or the stream ends. @throws ServerError, ConnectionLost */
  async until(isDone: () => boolean = () => false): Promise<readonly string[]> {
    while (!isDone()) {
      const packets = [await this.read()];
      while (packets.at(-1)?.length === MAX_PAYLOAD) packets.push(await this.read());
      const packet = Buffer.concat(packets);
      if (packet[0] === HEADER.error) throw new ServerError(packet);
      if (packet[0] === HEADER.eof) break;
      assert.deepEqual(packet.subarray(0, this.prefix.length), this.prefix);
      this.#take(packet.subarray(this.prefix.length));
    }
    return this.tokens;
  }

  untilCommitOf(token: string): Promise<readonly string[]> {
    return this.until(() => this.types.at(-1) === EVENT.xid && this.tokens.includes(token));
  }

  #take(event: Buffer): void {
    assert.equal(lengthOf(event), event.length);
    assert.equal(event.readUInt32LE(event.length - 4), crc32(event.subarray(0, -4)));
    const type = typeOf(event);
    const body = bodyOf(event);
    this.types.push(type);
    if (type === EVENT.rotate)
      this.position = { file: body.toString('utf8', 8), offset: body.readUInt32LE() };
    else if (endOf(event) !== 0) this.position = { ...this.position, offset: endOf(event) };
    if (type === EVENT.rotate || type === EVENT.xid) this.#tableIds.clear();
    if (type === EVENT.tableMap) this.#tableIds.add(body.readUIntLE(0, 6));
    if (type !== EVENT.write) return;
    assert.ok(this.#tableIds.has(body.readUIntLE(0, 6)), 'rows of an unknown table');
    for (const [, token = ''] of body.toString('latin1').matchAll(/<<(\w+)>>/g))
      this.tokens.push(token);
  }
}
