import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/**
 * The configuration (`relay.json`) of the relay, which forwards TCP ports between the host and the
 * hub, the virtual IP's central network namespace. Port numbers are the same on both sides.
 */
export interface RelayFile {
  /**
   * The `nsenter` command prefix that runs a program in the hub, the virtual IP's central network
   * namespace.
   */
  readonly enterHub: readonly string[];
  /**
   * Addresses in the virtual IP's private network that must be reachable from the host. For each
   * address, the relay listens on the same port of the host's loopback interface, and forwards
   * connections to that address.
   */
  readonly inbound: readonly Endpoint[];
  /**
   * Addresses on which the relay listens inside the virtual IP's private network. The relay
   * forwards each connection to the host's loopback interface.
   */
  readonly outbound: readonly Endpoint[];
  /**
   * The relay's health endpoint. It is also listed in `inbound`, so that a probe tests both the
   * relay's host process and its child in the network namespace.
   */
  readonly health: Endpoint;
}

/** An IPC message between the relay's two processes. */
export type RelayMessage =
  /**
   * This message carries a listening socket. The receiving process must forward the socket's
   * connections to `to`.
   */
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
      // Passes the error on as a TCP reset. A socket that is connecting or shutting down cannot be
      // reset, so it is only closed.
      if (other.connecting || other.writableEnded || other.destroyed) other.destroy();
      else other.resetAndDestroy();
    });
  };
  link(client, upstream);
  link(upstream, client);
}
