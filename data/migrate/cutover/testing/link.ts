import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export interface Held {
  /** Delivers the held data. Resolves when the server has responded or closed the session. */
  readonly release: () => Promise<void>;
}

/** A loopback TCP proxy that can delay a statement even after its client has disconnected. */
export class Link implements Disposable {
  /** The port to which new connections are forwarded. If undefined, they are dropped. */
  target: number | undefined;
  readonly #server = createServer({ noDelay: true }, (client) => this.#accept(client));
  readonly #sockets = new Set<Socket>();
  readonly #traps = new Map<string, (held: Held) => void>();

  async listen(target: number): Promise<void> {
    this.target = target;
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /**
   * Pauses the next connection that sends `text`. Until `release` is called, the server sees
   * neither the text nor a client disconnect.
   */
  hold(text: string): Promise<Held> {
    return new Promise((resolve) => this.#traps.set(text, resolve));
  }

  cut(): void {
    this.target = undefined;
    for (const socket of this.#sockets) socket.destroy();
  }

  [Symbol.dispose](): void {
    this.cut();
    this.#server.close();
  }

  #accept(client: Socket): void {
    if (this.target === undefined) return void client.destroy();
    const server = connect({ host: '127.0.0.1', port: this.target, noDelay: true });
    for (const socket of [client, server]) this.#sockets.add(socket.on('error', () => undefined));
    const closed = new Promise((resolve) => server.once('close', resolve));
    let queue: Promise<unknown> = Promise.resolve();
    server.on('data', (data) => client.write(data)).on('close', () => client.end());
    client.on('close', () => void queue.then(() => server.end()));
    client.on('data', (data) => {
      for (const [text, onHeld] of this.#traps) {
        if (!data.includes(text)) continue;
        this.#traps.delete(text);
        const { promise, resolve } = Promise.withResolvers<void>();
        queue = promise;
        onHeld({
          async release() {
            resolve();
            await Promise.race([closed, new Promise((done) => server.once('data', done))]);
          },
        });
      }
      queue = queue.then(() => server.write(data));
    });
  }
}
