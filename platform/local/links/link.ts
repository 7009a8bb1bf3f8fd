import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { FAIR, Pipe, type Weather } from './pipe.ts';

/** Which direction is cut: what the server sends, what is sent to it, or both. */
export type Side = 'both' | 'from' | 'to';

/** Milliseconds between two looks for a server that is gone. */
const LOOK_EVERY_MS = 20;
/** A server that is gone for this long was probably removed, and is looked for less often; ms. */
const REMOVED_AFTER_MS = 60_000;
const LOOK_RARELY_MS = 500;

/** One connection through a link. */
interface Pair {
  readonly sockets: readonly [Socket, Socket];
  readonly from: Pipe;
  readonly to: Pipe;
}

/**
 * Forwards TCP connections to a server, and can be cut like a network: nothing gets through, and
 * nobody is told. After the cut everything arrives that was sent meanwhile, as if it had been sent
 * again. While the server does not listen, the link refuses connections, too.
 *
 * There is one difference to a real cut: new connections are accepted, and then silent.
 */
export class Link {
  readonly #server: Server;
  readonly #pairs = new Set<Pair>();
  readonly #port: number;
  readonly #targetPort: number;
  #isFollowing = false;
  #isClosed = false;
  /** False for the link to a process that the stack has never had. */
  #wasUsed = false;
  #cut: ReadonlySet<'from' | 'to'> = new Set();
  /** Ports of the clients that are cut off; null: all are. */
  #only: ReadonlySet<number> | null = null;
  #weather: Weather = FAIR;

  private constructor(port: number, targetPort: number) {
    this.#port = port;
    this.#targetPort = targetPort;
    const options = { pauseOnConnect: true, noDelay: true };
    this.#server = createServer(options, (near) => this.#join(near));
  }

  /** Forwards from one port of the loopback address to another. */
  static async open(port: number, targetPort: number): Promise<Link> {
    const link = new Link(port, targetPort);
    await link.#listen();
    return link;
  }

  /** How many connections go through it. */
  get connections(): number {
    return this.#pairs.size;
  }

  /**
   * Lets nothing through from now on.
   * @param only ports of the clients that are cut off; null: all clients
   */
  cut(side: Side = 'both', only: readonly number[] | null = null): void {
    this.#cut = new Set(side === 'both' ? ['from', 'to'] : [side]);
    this.#only = only === null ? null : new Set(only);
    for (const pair of this.#pairs) this.#apply(pair);
  }

  /** Ends the cut and the bad weather. */
  mend(): void {
    this.#cut = new Set();
    this.#only = null;
    this.#weather = FAIR;
    for (const pair of this.#pairs) this.#apply(pair);
    if (this.#wasUsed) void this.#follow();
  }

  /** Delays everything that is sent from now on. */
  expose(weather: Weather): void {
    this.#weather = weather;
  }

  /** Ends all connections and stops listening. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const closed = this.#server.listening ? once(this.#server, 'close') : Promise.resolve();
    this.#server.close();
    for (const { sockets } of this.#pairs) for (const socket of sockets) socket.destroy();
    await closed;
  }

  async #listen(): Promise<void> {
    this.#server.listen(this.#port, '127.0.0.1');
    await once(this.#server, 'listening');
  }

  /** Listens only while the server does. While it is cut, nobody can know that. */
  async #follow(): Promise<void> {
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    const isOpen = (): boolean => this.#cut.size === 0 || this.#only !== null;
    const removedAt = performance.now() + REMOVED_AFTER_MS;
    while (!this.#isClosed && isOpen() && (await refuses(this.#targetPort))) {
      if (this.#server.listening) this.#server.close();
      await sleep(performance.now() < removedAt ? LOOK_EVERY_MS : LOOK_RARELY_MS);
    }
    this.#isFollowing = false;
    if (!this.#isClosed && !this.#server.listening) await this.#listen();
  }

  #join(near: Socket): void {
    this.#wasUsed = true;
    const far = connect({ port: this.#targetPort, host: '127.0.0.1', noDelay: true });
    far.pause();
    const weather = (): Weather => this.#weather;
    const pair: Pair = {
      sockets: [near, far],
      from: new Pipe(far, near, weather),
      to: new Pipe(near, far, weather),
    };
    this.#pairs.add(pair);
    this.#endTogether(near, far, pair);
    this.#endTogether(far, near, pair);
    this.#apply(pair);
  }

  #apply(pair: Pair): void {
    const isMeant = this.#only?.has(pair.sockets[0].remotePort ?? 0) ?? true;
    for (const side of ['from', 'to'] as const) {
      if (isMeant && this.#cut.has(side)) pair[side].hold();
      else pair[side].release();
    }
  }

  #endTogether(from: Socket, to: Socket, pair: Pair): void {
    from.on('error', () => from.destroy());
    from.on('close', () => {
      if (from === pair.sockets[1]) void this.#follow();
      this.#pairs.delete(pair);
      to.destroySoon();
    });
  }
}

/** Whether nothing listens on a port. */
async function refuses(port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = connect({ port, host: '127.0.0.1' }, () => resolve(false));
  socket.once('error', () => resolve(true));
  return await promise.finally(() => socket.destroy());
}
