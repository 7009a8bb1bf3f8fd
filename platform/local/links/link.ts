import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { FAIR, Pipe, type LinkConditions } from './pipe.ts';

/** The direction to cut: from the server, to the server, or both. */
export type Side = 'both' | 'from' | 'to';

/** How often to probe a server that is not listening, in milliseconds. */
const PROBE_MS = 20;
/**
 * A server that is down for this many milliseconds was probably removed, so it is probed less
 * often.
 */
const REMOVED_AFTER_MS = 60_000;
const SLOW_PROBE_MS = 500;

/**
 * One proxied connection: the sockets to the client and the server, and a pipe for each direction.
 */
interface Pair {
  readonly sockets: readonly [Socket, Socket];
  readonly from: Pipe;
  readonly to: Pipe;
}

/**
 * A TCP proxy that can simulate a network partition. While it is cut, no data passes and neither
 * side gets an error. Afterward, the data sent in the meantime is delivered, as if TCP had
 * retransmitted it. While the server is not listening, the link also refuses connections.
 *
 * Unlike in a real partition, new connections are accepted during a cut, and then hang.
 */
export class Link {
  readonly #server: Server;
  readonly #pairs = new Set<Pair>();
  readonly #port: number;
  readonly #targetPort: number;
  #isFollowing = false;
  #isClosed = false;
  /**
   * Whether any client has connected. It stays false for a link to a process that was never
   * started.
   */
  #wasUsed = false;
  #cut: ReadonlySet<'from' | 'to'> = new Set();
  /**
   * The source ports of the clients whose traffic is blocked during a partition, or null for all
   * clients.
   */
  #only: ReadonlySet<number> | null = null;
  #weather: LinkConditions = FAIR;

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

  /** The number of open connections through this link. */
  get connections(): number {
    return this.#pairs.size;
  }

  /**
   * Blocks traffic from now on.
   * @param only the source ports of the clients to block, or null for all clients
   */
  cut(side: Side = 'both', only: readonly number[] | null = null): void {
    this.#cut = new Set(side === 'both' ? ['from', 'to'] : [side]);
    this.#only = only === null ? null : new Set(only);
    for (const pair of this.#pairs) this.#apply(pair);
  }

  /** Ends the simulated partition, and removes any delay and packet loss. */
  mend(): void {
    this.#cut = new Set();
    this.#only = null;
    this.#weather = FAIR;
    for (const pair of this.#pairs) this.#apply(pair);
    if (this.#wasUsed) void this.#follow();
  }

  /** Applies delay and packet loss to all data that is sent from now on. */
  expose(weather: LinkConditions): void {
    this.#weather = weather;
  }

  /** Ends all connections. */
  reset(): void {
    for (const { sockets } of this.#pairs) for (const socket of sockets) socket.destroy();
  }

  /** Ends all connections and stops listening. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const closed = this.#server.listening ? once(this.#server, 'close') : Promise.resolve();
    this.#server.close();
    this.reset();
    await closed;
  }

  async #listen(): Promise<void> {
    this.#server.listen(this.#port, '127.0.0.1');
    await once(this.#server, 'listening');
  }

  /**
   * Closes the proxy's port while the server behind it is down, so that clients get "connection
   * refused". While the proxy simulates a partition for all clients, the port stays open, because a
   * partitioned client could not tell that the server is down.
   */
  async #follow(): Promise<void> {
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    const isOpen = (): boolean => this.#cut.size === 0 || this.#only !== null;
    const removedAt = performance.now() + REMOVED_AFTER_MS;
    while (!this.#isClosed && isOpen() && (await refuses(this.#targetPort))) {
      if (this.#server.listening) this.#server.close();
      await sleep(performance.now() < removedAt ? PROBE_MS : SLOW_PROBE_MS);
    }
    this.#isFollowing = false;
    if (!this.#isClosed && !this.#server.listening) await this.#listen();
  }

  #join(near: Socket): void {
    this.#wasUsed = true;
    const far = connect({ port: this.#targetPort, host: '127.0.0.1', noDelay: true });
    far.pause();
    const weather = (): LinkConditions => this.#weather;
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
