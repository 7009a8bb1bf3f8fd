import { once, setMaxListeners } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { hasStatus } from '../../../common/kubernetes-client/api.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { forward } from '../../../common/kubernetes-client/streams.ts';

interface Named {
  readonly metadata: { readonly name: string };
}

/** A replaced pod has a new name, so a dashboard would keep a port for each pod it has ever seen. */
const PORTS_KEPT = 500;

const portOf = (server: Server): number => (server.address() as AddressInfo).port;

/**
 * Port forwarding from loopback to pods. Each connection gets its own tunnel, so no tunnel goes
 * stale.
 */
export class Forwards {
  readonly #kube: Kube;
  /** Ordered from the least to the most recently requested. */
  readonly #ports = new Map<string, Promise<Server>>();
  readonly #closed = new AbortController();

  constructor(kube: Kube) {
    this.#kube = kube;
    setMaxListeners(0, this.#closed.signal);
  }

  /**
   * Returns a local port that forwards to a pod's port.
   * @throws ApiError when forwarding is refused
   */
  async to(pod: Named, port: number): Promise<number> {
    const key = `${pod.metadata.name}:${port}`;
    if (!this.#ports.has(key)) {
      // First check that port forwarding is permitted, because a client of the local port would see
      // a denial only as a closed connection. This check is a plain HTTP request without a
      // WebSocket upgrade, so status 400 means that forwarding is permitted.
      const path = `${this.#kube.paths.pods(pod.metadata.name)}/portforward`;
      await this.#kube
        .call({ verb: 'create', path }, { signal: this.#closed.signal, timeoutMs: 10_000 })
        .catch((error: unknown) => {
          if (!hasStatus(error, 400)) throw error;
        });
    }
    const local = this.#ports.get(key) ?? this.#listen(() => pod, port);
    this.#ports.delete(key);
    this.#ports.set(key, local);
    for (const [oldest, server] of this.#ports) {
      if (this.#ports.size <= PORTS_KEPT) break;
      this.#ports.delete(oldest);
      server.then((one) => one.close()).catch(() => undefined);
    }
    return portOf(await local);
  }

  /**
   * Opens a local port that forwards each connection to the pod that `current` returns at that
   * time.
   */
  async relay(current: () => Named | undefined, port: number): Promise<number> {
    return portOf(await this.#listen(current, port));
  }

  async #listen(current: () => Named | undefined, port: number): Promise<Server> {
    const { signal } = this.#closed;
    const server = createServer({ noDelay: true }, (socket) => {
      addAbortSignal(signal, socket).on('error', () => undefined);
      const pod = current()?.metadata.name;
      if (pod === undefined) socket.destroy();
      else forward(this.#kube, pod, port, socket).catch(() => socket.destroy());
    });
    await once(server.listen({ host: '127.0.0.1', port: 0, signal }), 'listening', { signal });
    return server;
  }

  /** Permanently closes all ports and their connections. */
  close(): void {
    this.#closed.abort();
  }
}
