import { SessionEnded } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import { ERRNO, HEADER } from '../../protocol/constants.ts';
import { errorPacket } from '../../protocol/packets.ts';
import type { Wire } from '../../protocol/wire.ts';

const MAX_TIMER_MS = 2 ** 31 - 1;
const TIMED_OUT = errorPacket(
  ERRNO.idleTimeout,
  'HY000',
  'The client was disconnected by the server because of inactivity: see wait_timeout',
);

const ended = (): SessionEnded =>
  new SessionEnded('it was idle for longer than wait_timeout', 'member_closed');

/**
 * Enforces a session's `wait_timeout` across a failover. MySQL normally enforces the timeout, but
 * the new primary would count idle time only from the gateway's reconnection.
 */
export class IdleTimeout {
  readonly #client: Wire;
  #idleSince = performance.now();
  #timer: NodeJS.Timeout | undefined;

  constructor(client: Wire) {
    this.#client = client;
  }

  /** Restarts the idle time at the end of a command. */
  restart(): void {
    this.#idleSince = performance.now();
  }

  /** Enforces the timeout in the gateway, until {@link cancel}. */
  takeOver(seconds: number, onEnd: (error: SessionEnded) => void): void {
    const remainingMs = this.#idleSince + seconds * 1000 - performance.now();
    if (remainingMs > MAX_TIMER_MS) return;
    const expire = (): void => {
      if (this.#client.hasUnread) return;
      this.#client.startSequence(0);
      this.#client.reply([TIMED_OUT]);
      onEnd(ended());
    };
    this.#timer ??= setTimeout(expire, Math.max(0, remainingMs));
  }

  cancel(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /**
   * If the member has sent its `wait_timeout` error, forwards that error to the client.
   * @param isBusy whether the client is waiting for a response
   * @throws SessionEnded after forwarding the error
   */
  passOn(backend: Backend, isBusy: boolean): void {
    const packet = backend.take();
    if (packet?.[0] !== HEADER.error || packet.readUInt16LE(1) !== ERRNO.idleTimeout) return;
    if (!isBusy) this.#client.startSequence(backend.sequence);
    this.#client.reply([packet]);
    throw ended();
  }
}
