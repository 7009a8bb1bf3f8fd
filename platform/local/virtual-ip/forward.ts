import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** `relay.json`. A port has the same number on both sides of the relay. */
export interface RelayFile {
  /** The command prefix that runs a program in the hub namespace. */
  readonly enterHub: readonly string[];
  /**
   * Endpoints in the hub to which the same ports on the host's loopback interface are forwarded.
   */
  readonly inbound: readonly Endpoint[];
  /** Endpoints in the hub that are forwarded to the host's loopback interface. */
  readonly outbound: readonly Endpoint[];
  /**
   * The relay's own health endpoint. It is also in `inbound`, so a probe passes through both relay
   * processes.
   */
  readonly health: Endpoint;
}

/** An IPC message between the relay's two processes. */
export type RelayMessage =
  /** Comes with a listening socket, whose connections the receiver must forward to `to`. */
  | { readonly kind: 'forward'; readonly to: Endpoint }
  /** Requests that the receiver listen on `on`, and send the socket back. */
  | { readonly kind: 'listen'; readonly on: Endpoint }
  | { readonly kind: 'close'; readonly port: number };

/**
 * Opens a listening socket for a process in another network namespace. A socket stays in the
 * namespace in which it was created.
 * @param send passes the socket to the other process, and then calls `sent`
 */
export async function listenFor(
  endpoint: Endpoint,
  send: (server: Server, sent: () => void) => void,
): Promise<void> {
  const server = createServer((early) => early.destroy());
  await once(server.listen({ ...endpoint, exclusive: true }), 'listening');
  send(server, () => server.close());
}

/**
 * Proxies a connection in both directions, including a half-close or a reset. Nothing is retried.
 */
export function forward(client: Socket, to: Endpoint): void {
  const upstream = connect({ ...to, allowHalfOpen: true, noDelay: true });
  client.allowHalfOpen = true;
  client.setNoDelay(true);
  const link = (from: Socket, other: Socket): void => {
    from.pipe(other);
    from.on('error', () => {
      // A socket that is connecting or shutting down cannot be reset.
      if (other.connecting || other.writableEnded || other.destroyed) other.destroy();
      else other.resetAndDestroy();
    });
  };
  link(client, upstream);
  link(upstream, client);
}
