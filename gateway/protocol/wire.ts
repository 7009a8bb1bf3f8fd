import { connect, type Socket } from 'node:net';
import type { Endpoint } from '../../common/members.ts';
import { ConnectionLost, ProtocolError } from '../errors.ts';
import { MAX_PAYLOAD } from './constants.ts';
import { frame, frameCommand } from './packets.ts';

/** The socket is paused while so many bytes wait to be read. */
const HIGH_WATER_BYTES = 128 * 1024;
const KEEP_ALIVE_MS = 30_000;
const READ_BUFFER = Buffer.alloc(64 * 1024);
const EMPTY = Buffer.alloc(0);

/** The packets of one connection. It has one reader at a time. */
export class Wire {
  /** The sequence ID of the last packet in either direction. */
  sequence = -1;
  onClose: (() => void) | undefined;
  #socket: Socket;
  #head: Buffer = EMPTY;
  #offset = 0;
  #chunks: Buffer[] = [];
  #unread = 0;
  #wake: (() => void) | undefined;
  readonly #onWake = (resolve: () => void): void => void (this.#wake = resolve);

  /** @param peer a client's socket, or the address of a server */
  constructor(peer: Socket | Endpoint) {
    const socket = 'port' in peer ? this.#connect(peer) : peer;
    this.#socket = socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS);
    this.#listen();
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  get hasUnread(): boolean {
    return this.#unread > 0;
  }

  /** Continues on a TLS socket. The first bytes of its handshake may have been read already. */
  upgrade(wrap: (socket: Socket) => Socket): void {
    const early = Buffer.concat([this.#head.subarray(this.#offset), ...this.#chunks]);
    [this.#head, this.#offset, this.#chunks, this.#unread] = [EMPTY, 0, [], 0];
    this.#socket.removeAllListeners('data').pause().unshift(early);
    this.#socket = wrap(this.#socket);
    this.#listen();
  }

  /**
   * The next payload, if all of it has arrived.
   * @throws ProtocolError as soon as its header announces more than `limit` bytes
   */
  take(limit = MAX_PAYLOAD): Buffer | undefined {
    if (!this.#has(4)) return undefined;
    const length = this.#head.readUIntLE(this.#offset, 3);
    if (length > limit) throw new ProtocolError('A packet exceeds its size limit');
    if (!this.#has(4 + length)) return undefined;
    const payload = this.#head.subarray(this.#offset + 4, this.#offset + 4 + length);
    this.sequence = this.#head[this.#offset + 3] ?? 0;
    this.#offset += 4 + length;
    this.#unread -= 4 + length;
    if (this.#offset === this.#head.length) {
      this.#head = EMPTY;
      this.#offset = 0;
    }
    return payload;
  }

  /** @throws ConnectionLost, or as {@link take} */
  async read(limit = MAX_PAYLOAD): Promise<Buffer> {
    for (;;) {
      const payload = this.take(limit);
      if (payload !== undefined) return payload;
      await this.arrival();
    }
  }

  /** Resolves when {@link take} is worth another try. @throws ConnectionLost */
  arrival(): Promise<void> {
    if (this.isClosed) throw new ConnectionLost();
    if (this.#socket.isPaused()) this.#socket.resume();
    return new Promise(this.#onWake);
  }

  /** Reads a command, which may span several packets. @throws as {@link read} */
  async readCommand(limit: number): Promise<Buffer> {
    let last;
    while ((last = this.take(limit)) === undefined) await this.arrival();
    if (last.length < MAX_PAYLOAD) return last;
    const parts = [last];
    while (last.length === MAX_PAYLOAD) {
      last = await this.read(limit - parts.length * MAX_PAYLOAD);
      parts.push(last);
    }
    return Buffer.concat(parts);
  }

  /** Sends packets that continue the current sequence. */
  reply(payloads: readonly Buffer[]): void {
    if (payloads.length === 0) return;
    this.#socket.write(frame(payloads, this.sequence + 1));
    this.sequence = (this.sequence + payloads.length) & 0xff;
  }

  /** Sends commands in one write, without waiting for their responses. */
  send(commands: readonly Buffer[]): void {
    const framed = commands.map(frameCommand);
    this.#socket.write(framed.length === 1 ? (framed[0] ?? EMPTY) : Buffer.concat(framed));
  }

  get isCongested(): boolean {
    return this.#socket.writableNeedDrain;
  }

  /** Resolves when the peer has accepted what was sent, or is gone. */
  async drained(): Promise<void> {
    while (this.isCongested) await new Promise<void>(this.#onWake);
  }

  /** Closes after what was sent. */
  end(): void {
    this.#socket.destroySoon();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #listen(): void {
    const socket = this.#socket;
    socket.on('error', () => undefined);
    socket.on('drain', () => this.#notify());
    socket.on('close', () => {
      this.#notify();
      if (socket === this.#socket) this.onClose?.();
    });
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
  }

  /** `onread` spares each read an allocation and the stream's bookkeeping. */
  #connect({ host, port }: Endpoint): Socket {
    const callback = (length: number): boolean => {
      const chunk = Buffer.allocUnsafe(length);
      READ_BUFFER.copy(chunk, 0, 0, length);
      this.#receive(chunk);
      return true;
    };
    return connect({ host, port, onread: { buffer: READ_BUFFER, callback } });
  }

  #receive(chunk: Buffer): void {
    if (this.#unread === 0) this.#head = chunk;
    else this.#chunks.push(chunk);
    this.#unread += chunk.length;
    // `arrival` resumes it for as long as a packet is incomplete.
    if (this.#unread > HIGH_WATER_BYTES) this.#socket.pause();
    this.#notify();
  }

  #notify(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }

  /** Whether so many bytes have arrived. They are then contiguous. */
  #has(length: number): boolean {
    if (this.#unread < length) return false;
    if (this.#head.length - this.#offset >= length) return true;
    this.#head = Buffer.concat([this.#head.subarray(this.#offset), ...this.#chunks]);
    [this.#offset, this.#chunks] = [0, []];
    return true;
  }
}
