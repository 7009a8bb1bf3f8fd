import { connect, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { between } from '../../common/mysql-client/async.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import { ConnectionLost } from '../errors.ts';
import { algorithmOf, Compression, FRAME_BYTES } from './compression.ts';
import { ERRNO, MAX_PAYLOAD } from './constants.ts';
import { Inbox } from './inbox.ts';
import { LARGE_BYTES, LargeCommand } from './large-command.ts';
import { errorPacket, frame, framedPieces, lengthAt, Packets } from './packets.ts';

/** The socket is paused while more than this many bytes are unread. */
const HIGH_WATER_BYTES = 128 * 1024;
const KEEP_ALIVE_MS = 30_000;
/**
 * The timeout for a client that stalls in the middle of a large command, like `net_read_timeout`.
 */
const STALL_MS = 30_000;
const PROBE_MS = 250;
const CLOSE_MS = [1000, 3000] as const;
const PIECE_BYTES = 256 * 1024;
const READ_BUFFER = Buffer.alloc(64 * 1024);
const EMPTY = Buffer.alloc(0);

const TOO_LARGE = errorPacket(
  ERRNO.packetTooLarge,
  '08S01',
  "Got a packet bigger than 'max_allowed_packet' bytes",
);

/** Reads and writes the packets of one connection. Only one read may be pending at a time. */
export class Wire {
  /** The sequence ID of the last packet in either direction. */
  sequence = -1;
  /**
   * Called when the connection closes, even if no read is pending. The call can be delayed while
   * the socket is paused, which happens when more than {@link HIGH_WATER_BYTES} are unread. A
   * paused socket detects only a TCP reset, and only without TLS.
   */
  onClose: (() => void) | undefined;
  /**
   * The buffer of received, unread bytes. After taking bytes from it, call {@link arrival} or
   * {@link resumeIfRead}, so that a paused socket resumes.
   */
  readonly inbox: Inbox = new Inbox();
  #socket: Socket;
  #isReadingLarge = false;
  /** The peer has closed the connection, though the socket may still be open. */
  #hasEnded = false;
  #isEnding = false;
  #isPaused = false;
  #probe: NodeJS.Timeout | undefined;
  /** The last command that was read, if it is large. */
  #large: LargeCommand | undefined;
  #compression: Compression | undefined;
  /** The queue of data that is being sent in pieces: commands, or replies to be compressed. */
  #outbox: Buffer[] | undefined;
  #wake: (() => void) | undefined;
  readonly #onWake = (resolve: () => void): void => void (this.#wake = resolve);

  /** @param peer a client's socket, or the address of a server */
  constructor(peer: Socket | Endpoint) {
    const socket = 'port' in peer ? this.#connect(peer) : peer;
    this.#socket = socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS);
    this.#listen();
  }

  get isClosed(): boolean {
    return this.#hasEnded || this.#socket.destroyed;
  }

  /** The peer's address and port. */
  get peer(): string {
    const { remoteAddress = '', remotePort } = this.#socket;
    const host = remoteAddress.replace(/^::ffff:(?=\d+\.)/, '');
    return `${host.includes(':') ? `[${host}]` : host}:${remotePort}`;
  }

  get hasUnread(): boolean {
    return this.#has(1) || this.#isReadingLarge || this.#compression?.hasUnread === true;
  }

  /**
   * Switches the connection to TLS. Any bytes of the TLS handshake that were already read are
   * passed on to the TLS socket.
   */
  upgrade(wrap: (socket: Socket) => Socket): void {
    this.#socket = wrap(this.release());
    this.#listen();
  }

  /** Stops reading, and returns the socket with its unread bytes, for another protocol. */
  release(): Socket {
    this.#socket.removeAllListeners('data').pause().unshift(this.#takeUnread());
    return this.#socket;
  }

  /**
   * Switches to the compressed protocol if the client has requested compression. Later calls of
   * {@link reply} then send compressed frames.
   */
  compress(capabilities: number): void {
    const algorithm = algorithmOf(capabilities);
    if (algorithm === undefined) return;
    const frames = new Wire(this.#socket.removeAllListeners('data'));
    this.#isPaused = false;
    frames.inbox.adopt(this.#takeUnread());
    frames.#received();
    this.#compression = new Compression(algorithm, frames);
  }

  /**
   * The next payload, if all of it has arrived.
   * @throws ProtocolError as soon as its header announces more than `limit` bytes
   */
  take(limit = MAX_PAYLOAD): Buffer | undefined {
    const length = this.#nextLength();
    if ((length ?? 0) > limit) throw new ProtocolError('A packet exceeds its size limit');
    return length !== undefined && this.#has(4 + length) ? this.#payload(length) : undefined;
  }

  /**
   * Waits for the next packet, and returns its payload.
   * @throws ConnectionLost, or ProtocolError if the packet exceeds `limit` bytes
   */
  async read(limit = MAX_PAYLOAD): Promise<Buffer> {
    for (;;) {
      const payload = this.take(limit);
      if (payload !== undefined) return payload;
      await this.arrival();
    }
  }

  /**
   * Resolves when more data may have arrived, so that the caller can retry {@link take}.
   * @throws ConnectionLost, ProtocolError
   */
  arrival(): Promise<void> {
    if (this.#compression !== undefined)
      return this.#compression.read().then((bytes) => this.inbox.adopt(bytes));
    if (this.isClosed) throw new ConnectionLost();
    if (this.#socket.isPaused()) this.#resume();
    return new Promise(this.#onWake);
  }

  /** Leaves further data in the kernel until the next {@link arrival}. */
  pauseUntilRead(): void {
    this.#socket.pause();
  }

  /** Resumes a paused socket once at most HIGH_WATER_BYTES are unread. */
  resumeIfRead(): void {
    if (this.#isPaused && this.inbox.length <= HIGH_WATER_BYTES) this.#resume();
  }

  /**
   * Reads a command, which may span several packets, and frees the previous command (see {@link
   * LargeCommand.free}). A large command stays unread until it fits in the process's memory budget.
   * A command over the limit gets error 1153.
   * @throws ConnectionLost or ProtocolError if reading fails; SessionEnded if the memory budget
   * stays exhausted
   */
  async readCommand(limit: number): Promise<Buffer> {
    this.#freeCommand();
    for (;;) {
      const length = this.#nextLength() ?? 0;
      // The command is too large. `#readLarge(0)` reads and discards it, and refuses it with an
      // error.
      if (length > limit) return this.#readLarge(0);
      if (length > LARGE_BYTES) return this.#readLarge(length < MAX_PAYLOAD ? length : limit);
      if (this.#has(4 + length)) return this.#payload(length);
      await this.arrival();
    }
  }

  /**
   * Reads the next `length` bytes, ignoring packet boundaries.
   * @throws ConnectionLost, ProtocolError
   */
  async readBytes(length: number): Promise<Buffer> {
    while (!this.#has(length)) await this.arrival();
    const bytes = this.inbox.take(length);
    this.resumeIfRead();
    return bytes;
  }

  /** Like {@link readBytes}, but yields the bytes in pieces as they arrive. */
  async *streamBytes(length: number): AsyncGenerator<Buffer> {
    for (let missing = length; missing > 0;) {
      while (!this.#has(1)) await this.arrival();
      const piece = await this.readBytes(Math.min(missing, this.inbox.length));
      missing -= piece.length;
      yield piece;
    }
  }

  /**
   * Yields the next payload in pieces, even if it spans several packets.
   * @throws ConnectionLost, ProtocolError
   */
  async *streamPayload(): AsyncGenerator<Buffer> {
    for (let length = MAX_PAYLOAD; length === MAX_PAYLOAD;) {
      const header = await this.readBytes(4);
      length = header.readUIntLE(0, 3);
      this.sequence = header[3] ?? 0;
      yield* this.streamBytes(length);
    }
  }

  /** Sets the sequence ID of the next packet, for a packet that is not a response to a command. */
  startSequence(id: number): void {
    this.sequence = id - 1;
    if (this.#compression !== undefined) this.#compression.sequence = id - 1;
  }

  /** Sends packets that continue the current sequence. */
  reply(payloads: readonly Buffer[]): void {
    this.forward(Packets.of(payloads));
  }

  /** Like {@link reply}, without a copy. The packets must not change until {@link isFlushed}. */
  forward(packets: Packets): void {
    if (packets.isEmpty) return;
    const { bytes } = packets;
    const compression = this.#compression;
    if (compression?.hasReceived === true) this.sequence = compression.sequence;
    this.sequence = packets.numberAfter(this.sequence);
    if (compression === undefined) this.#socket.write(bytes);
    else if (this.#outbox !== undefined) this.#outbox.push(bytes);
    else if (bytes.length > FRAME_BYTES)
      void this.#sendInPieces([bytes], (one) => compression.frames(one));
    else for (const one of compression.frames(bytes)) this.#socket.write(one);
  }

  /**
   * Sends commands in order, without waiting for their responses. Small commands are combined into
   * one socket write. Large commands are sent in pieces in the background, so the caller must then
   * leave all buffers unchanged until the responses arrive.
   */
  send(commands: readonly Buffer[]): void {
    if (this.#outbox !== undefined) {
      for (const command of commands) this.#outbox.push(command);
      return;
    }
    let length = 0;
    for (const command of commands) length += command.length;
    if (length > LARGE_BYTES) {
      const scratch = Buffer.allocUnsafe(PIECE_BYTES);
      void this.#sendInPieces([...commands], (command) => framedPieces(command, scratch));
      return;
    }
    this.#socket.write(frame(commands));
  }

  get isCongested(): boolean {
    return this.#outbox !== undefined || this.#socket.writableNeedDrain;
  }

  /** Whether all sent data has been handed to the kernel. */
  get isFlushed(): boolean {
    return this.#outbox === undefined && this.#socket.writableLength === 0;
  }

  /** Resolves when the peer has accepted the pending data, or has disconnected. */
  async drained(): Promise<void> {
    while (this.isCongested) await new Promise<void>(this.#onWake);
  }

  /**
   * Closes the connection after flushing pending data, and frees the last command that was read.
   */
  end(): void {
    this.#freeCommand();
    this.#isEnding = true;
    if (this.#outbox === undefined) this.#socket.destroySoon();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  async #readLarge(maxLength: number): Promise<Buffer> {
    if (this.isClosed) throw new ConnectionLost();
    const large = new LargeCommand();
    this.#large = large;
    this.#isReadingLarge = true;
    try {
      const bytes = await large.allocate(maxLength);
      return large.complete(await this.#fill(bytes));
    } catch (error) {
      large.free();
      this.#large = undefined;
      throw error;
    } finally {
      this.#isReadingLarge = false;
    }
  }

  /**
   * Copies a command into `target` as its bytes arrive. A command that does not fit is still read
   * to the end. Otherwise, a client that is still writing would get a connection reset instead of
   * the "packet too large" error.
   * @returns the command's length
   * @throws ConnectionLost, ProtocolError
   */
  async #fill(target: Buffer): Promise<number> {
    const stall = setTimeout(() => this.destroy(), STALL_MS);
    let length = 0;
    try {
      for await (const piece of this.streamPayload()) {
        length += piece.length;
        if (length > target.length) continue;
        target.set(piece, length - piece.length);
        stall.refresh();
      }
    } finally {
      clearTimeout(stall);
    }
    if (length <= target.length) return length;
    this.reply([TOO_LARGE]);
    throw new ProtocolError('a command exceeds max_allowed_packet');
  }

  #freeCommand(): void {
    if (this.#large === undefined || this.#isReadingLarge) return;
    this.#large.free();
    this.#large = undefined;
  }

  /**
   * Writes in pieces, because TLS would make a full encrypted copy of one large write. The socket
   * is never given the command's own buffer, because that buffer can be freed during a write.
   */
  async #sendInPieces(
    outbox: Buffer[],
    piecesOf: (one: Buffer) => Iterable<Buffer>,
  ): Promise<void> {
    this.#outbox = outbox;
    try {
      for (const piece of outbox.values().flatMap(piecesOf)) {
        if (this.isClosed) break;
        await new Promise((resolve) => this.#socket.write(piece, resolve));
        // Yield to the event loop: writes to a fast peer complete at once, and would starve other
        // sessions.
        await nextTurn();
      }
    } catch {
      this.destroy();
    }
    this.#outbox = undefined;
    if (this.#isEnding) this.#socket.destroySoon();
    this.#notify();
  }

  #listen(): void {
    const socket = this.#socket;
    socket.on('error', () => undefined);
    socket.on('drain', () => this.#notify());
    socket.on('close', () => {
      this.#large?.leaveBudget();
      this.#notify();
      if (socket === this.#socket && !this.#hasEnded) this.onClose?.();
    });
    if (socket.allowHalfOpen) socket.on('end', () => socket === this.#socket && this.#closeLater());
    socket.on('data', (chunk: Buffer) => {
      this.inbox.adopt(chunk);
      this.#received();
    });
  }

  /**
   * Reports that the peer has disconnected, but closes the socket after a random delay where
   * possible. A failing member drops thousands of connections, and closing all those sockets at
   * once would delay the failover.
   */
  #closeLater(): void {
    if (this.onClose === undefined || !this.isFlushed) this.destroy();
    else setTimeout(() => this.destroy(), between(CLOSE_MS)).unref();
    this.#hasEnded = true;
    this.#notify();
    this.onClose?.();
  }

  /**
   * Connects to a server. The `onread` option reuses one buffer, which avoids an allocation and the
   * stream overhead on each read.
   */
  #connect({ host, port }: Endpoint): Socket {
    const callback = (length: number): boolean => {
      this.inbox.append(READ_BUFFER, length);
      this.#received();
      return true;
    };
    return connect({ host, port, allowHalfOpen: true, onread: { buffer: READ_BUFFER, callback } });
  }

  #takeUnread(): Buffer {
    return this.inbox.take(this.inbox.length);
  }

  #received(): void {
    // Pausing is safe even in the middle of a packet larger than HIGH_WATER_BYTES, because
    // `arrival` keeps resuming the socket until the packet is complete.
    if (this.inbox.length > HIGH_WATER_BYTES) this.#pause();
    this.#notify();
  }

  /**
   * Pauses reading from the socket. A paused socket reports a connection reset only when a write
   * fails, so this also starts periodic empty writes.
   */
  #pause(): void {
    this.#isPaused = true;
    this.#socket.pause();
    // Do not probe a TLS socket, because TLS discards the error of an empty write.
    if ('encrypted' in this.#socket) return;
    this.#probe ??= setInterval(() => {
      const socket = this.#socket;
      if (!this.#isPaused || !socket.writable) {
        clearInterval(this.#probe);
        this.#probe = undefined;
      } else if (socket.writableLength === 0) socket.write(EMPTY);
    }, PROBE_MS).unref();
  }

  #resume(): void {
    this.#isPaused = false;
    this.#socket.resume();
  }

  /** The length of the next payload, if its header has arrived. */
  #nextLength(): number | undefined {
    return this.#has(4) ? lengthAt(this.inbox.bytes, this.inbox.start) : undefined;
  }

  #payload(length: number): Buffer {
    this.sequence = this.inbox.bytes[this.inbox.start + 3] ?? 0;
    const payload = this.inbox.take(4 + length, 4);
    this.resumeIfRead();
    return payload;
  }

  #notify(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }

  #has(length: number): boolean {
    return this.inbox.length >= length;
  }
}
