import { connect, type Socket } from 'node:net';
import { LOOPBACK } from '../../../common/names.ts';
import type { Probe } from './spec.ts';

/** A connection serves this many probes. The next one shows that new clients can still connect. */
const PROBES_PER_CONNECTION = 10;

const requestFor = (path: string, connection: 'close' | 'keep-alive'): string =>
  `GET ${path} HTTP/1.1\r\nHost: ${LOOPBACK}\r\nConnection: ${connection}\r\n\r\n`;

/**
 * Sends one probe on a new connection. Any response counts as success.
 * @param timeoutMs the timeout for the response
 */
export function responds(
  { host = LOOPBACK, port, path }: Probe,
  timeoutMs: number,
): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const settle = (responded: boolean): void => {
      clearTimeout(late);
      socket.destroy();
      resolve(responded);
    };
    const late = setTimeout(() => settle(false), timeoutMs);
    socket.once('connect', () => {
      if (path === undefined) settle(true);
      else socket.write(requestFor(path, 'close'));
    });
    socket.once('data', () => settle(true));
    socket.on('error', () => settle(false));
    socket.once('close', () => settle(false));
  });
}

/** Probes a healthy process on a keep-alive connection, which costs both sides much less CPU. */
export class RoutineProbe implements Disposable {
  readonly #probe: Probe;
  #socket: Socket | undefined;
  #sent = 0;
  #settle: (responded: boolean) => void = () => undefined;

  constructor(probe: Probe) {
    this.#probe = probe;
  }

  /** Like {@link responds}. Calls must not overlap. */
  async send(timeoutMs: number): Promise<boolean> {
    const { path } = this.#probe;
    if (path === undefined) return responds(this.#probe, timeoutMs);
    if (this.#sent++ % PROBES_PER_CONNECTION === 0) this[Symbol.dispose]();
    const { promise, resolve } = Promise.withResolvers<boolean>();
    this.#settle = resolve;
    using _late = setTimeout(resolve, timeoutMs, false);
    (this.#socket ??= this.#connect()).write(requestFor(path, 'keep-alive'));
    const responded = await promise;
    if (!responded) this[Symbol.dispose]();
    return responded;
  }

  #connect(): Socket {
    const { host = LOOPBACK, port } = this.#probe;
    const socket = connect({ host, port }).on('error', () => undefined);
    socket.on('data', () => this.#settle(true));
    return socket.once('close', () => {
      if (this.#socket !== socket) return;
      this.#socket = undefined;
      this.#settle(false);
    });
  }

  [Symbol.dispose](): void {
    this.#socket?.destroy();
    this.#socket = undefined;
  }
}
