import { publicEncrypt } from 'node:crypto';
import { SHOP } from '../../testing/harness/gateway.ts';
import { ConnectionLost } from '../errors.ts';
import { BASE_CAPABILITIES, CAPABILITY, COM, HEADER, STATUS } from '../protocol/constants.ts';
import {
  AUTH,
  AUTH_PLUGIN,
  DEFAULT_COLLATION,
  parseGreeting,
  scramble,
  xor,
} from '../protocol/handshake.ts';
import { integer, join, statusOffset } from '../protocol/packets.ts';
import { Wire } from '../protocol/wire.ts';

const CAPABILITIES =
  BASE_CAPABILITIES |
  CAPABILITY.connectWithDb |
  CAPABILITY.multiStatements |
  CAPABILITY.multiResults |
  CAPABILITY.sessionTrack;

/** SQL, or a packet. */
export type RawCommand = string | Buffer;

export const prepare = (sql: string): Buffer => join([COM.prepare], sql);
export const openCursor = (id = 1): Buffer =>
  join([COM.execute], integer(id, 4), [1], integer(1, 4));
export const fetchRows = (count: number, id = 1): Buffer =>
  join([COM.fetch], integer(id, 4), integer(count, 4));
export const resetStatement = (id = 1): Buffer => join([COM.resetStatement], integer(id, 4));
export const closeStatement = (id = 1): Buffer => join([COM.closeStatement], integer(id, 4));

const has = (end: Buffer, flag: number): boolean =>
  end[0] !== HEADER.error && (end.readUInt16LE(statusOffset(end)) & flag) !== 0;

/**
 * A test client that returns the raw bytes of each response. It supports cursors and session
 * tracking.
 */
export class RawClient {
  /** The OK packet of the login, as latin1 text. */
  login = '';
  readonly #wire: Wire;
  #packets: Buffer[] = [];

  private constructor(port: number) {
    this.#wire = new Wire({ host: SHOP.host, port });
  }

  /** Connects and logs in. */
  static async connect(port: number): Promise<RawClient> {
    const client = new RawClient(port);
    const wire = client.#wire;
    const { nonce } = parseGreeting(await wire.read());
    const proof = scramble(Buffer.from(SHOP.password), nonce);
    const header = join(
      integer(CAPABILITIES, 4),
      integer(0, 4),
      [DEFAULT_COLLATION],
      Buffer.alloc(23),
    );
    wire.reply([
      join(header, SHOP.user, [0, proof.length], proof, `${SHOP.database}\0${AUTH_PLUGIN}\0`),
    ]);
    // Gateways share a port, but not their password caches.
    if ((await wire.read())[1] === AUTH.fullAuthentication) {
      wire.reply([Buffer.of(AUTH.requestPublicKey)]);
      const key = (await wire.read()).toString('latin1', 1);
      wire.reply([publicEncrypt(key, xor(join(SHOP.password, [0]), nonce))]);
    }
    client.login = (await wire.read()).toString('latin1');
    return client;
  }

  /**
   * Runs the commands in order.
   * @returns for each command, the response packets as latin1 text, or `closed` if the connection
   * was lost
   */
  async run(...commands: readonly RawCommand[]): Promise<string[]> {
    const responses: string[] = [];
    for (const command of commands) {
      this.#packets = [];
      try {
        await this.#exchange(typeof command === 'string' ? join([COM.query], command) : command);
        responses.push(this.#packets.map((packet) => packet.toString('latin1')).join(' | '));
      } catch (error) {
        if (!(error instanceof ConnectionLost)) throw error;
        responses.push('closed');
      }
    }
    return responses;
  }

  [Symbol.dispose](): void {
    this.#wire.destroy();
  }

  async #exchange(packet: Buffer): Promise<void> {
    this.#wire.send([packet]);
    if (packet[0] === COM.fetch) await this.#readToEnd();
    else if (packet[0] === COM.prepare) {
      if ((await this.#read()).readUInt16LE(5) > 0) await this.#readToEnd();
    } else if (packet[0] !== COM.closeStatement)
      while (has(await this.#readResult(), STATUS.moreResults));
  }

  async #readResult(): Promise<Buffer> {
    const first = await this.#read();
    if (first[0] === HEADER.ok || first[0] === HEADER.error) return first;
    const afterColumns = await this.#readToEnd();
    if (has(afterColumns, STATUS.cursorExists)) return afterColumns;
    // Drop the EOF packet after the column definitions, because the gateway cannot reproduce that
    // packet's warning count and flags.
    this.#packets.pop();
    return this.#readToEnd();
  }

  async #readToEnd(): Promise<Buffer> {
    for (;;) {
      const packet = await this.#read();
      if (packet[0] === HEADER.eof || packet[0] === HEADER.error) return packet;
    }
  }

  async #read(): Promise<Buffer> {
    const packet = await this.#wire.read();
    this.#packets.push(packet);
    return packet;
  }
}
