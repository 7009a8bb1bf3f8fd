import type { Socket } from 'node:net';

/** Simulated network conditions: latency and packet loss. */
export interface LinkConditions {
  /** Delay in each direction, in milliseconds. */
  readonly delayMs: number;
  /** The fraction of packets that are lost and retransmitted, from 0 to 1. */
  readonly lost: number;
}

export const FAIR: LinkConditions = { delayMs: 0, lost: 0 };

/**
 * The delay of a retransmission, which is Linux's minimum RTO. Later data queues behind the lost
 * packet.
 */
const RESEND_MS = 200;

/** The maximum number of queued bytes. Above it, the sender is paused. */
const MOST_WAITING = 1024 * 1024;

/**
 * One direction of a proxied connection. It can block data, or delay it according to the network
 * conditions.
 */
export class Pipe {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #weather: () => LinkConditions;
  readonly #waiting: { readonly chunk: Buffer; readonly dueMs: number }[] = [];
  #waitingBytes = 0;
  #isHeld = false;
  #timer: NodeJS.Timeout | undefined;

  /**
   * Forwards data from one socket to the other.
   * @param weather returns the current network conditions; called for each chunk
   */
  constructor(from: Socket, to: Socket, weather: () => LinkConditions) {
    this.#from = from;
    this.#to = to;
    this.#weather = weather;
    from.on('data', (chunk: Buffer) => this.#take(chunk));
    to.on('drain', () => this.#resume());
    from.on('close', () => clearTimeout(this.#timer));
  }

  /** Blocks all data until {@link release} is called. */
  hold(): void {
    this.#isHeld = true;
    this.#from.pause();
  }

  release(): void {
    this.#isHeld = false;
    this.#resume();
    this.#send();
  }

  #take(chunk: Buffer): void {
    const { delayMs, lost } = this.#weather();
    const resendMs = lost > 0 && Math.random() < lost ? RESEND_MS : 0;
    const beforeMs = this.#waiting.at(-1)?.dueMs ?? 0;
    const dueMs = Math.max(performance.now() + delayMs + resendMs, beforeMs);
    this.#waiting.push({ chunk, dueMs });
    this.#waitingBytes += chunk.length;
    if (this.#waitingBytes > MOST_WAITING) this.#from.pause();
    this.#send();
  }

  /** Sends everything that is due, and sets a timer for the rest. */
  #send(): void {
    clearTimeout(this.#timer);
    while (!this.#isHeld) {
      const first = this.#waiting[0];
      if (first === undefined) return;
      const inMs = first.dueMs - performance.now();
      if (inMs > 0) {
        this.#timer = setTimeout(() => this.#send(), inMs);
        return;
      }
      this.#waiting.shift();
      this.#waitingBytes -= first.chunk.length;
      if (this.#to.write(first.chunk)) this.#resume();
      else this.#from.pause();
    }
  }

  #resume(): void {
    const isFull = this.#waitingBytes > MOST_WAITING || this.#to.writableNeedDrain;
    if (!this.#isHeld && !isFull) this.#from.resume();
  }
}
