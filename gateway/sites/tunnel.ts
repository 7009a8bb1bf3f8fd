import type { Http2Session, Http2Stream, SessionOptions } from 'node:http2';
import type { Socket } from 'node:net';
import { USERS } from '../../common/names.ts';
import { ConnectionLost } from '../errors.ts';
import type { Wire } from '../protocol/wire.ts';

/*
 * A standby's gateway reaches the other site's members through a *tunnel*: one TLS connection to
 * that site's write port, which changes to HTTP/2 after the login. Each stream carries a connection
 * to the member that its path names. See docs/internals/sites.md.
 */

/** The login that opens a tunnel. The gateway itself checks the password, which both sites have. */
export const TUNNEL_LOGIN = { user: USERS.service, schema: 'holdfast.tunnel' } as const;

/** The path of the request that lists the members, as JSON. */
export const MEMBERS_PATH = '/';

const PING_MS = 1000;
/** By then, the primary has ended the sessions of a silent gateway (`failover/lease.ts`). */
const SILENT_PINGS = 10;
/** At 30 ms per round trip, a stream carries 35 MB/s. */
const WINDOW_BYTES = 2 ** 20;

/** Both ends trust each other, so HTTP/2's limits must not refuse a fleet of sessions. */
export const SESSION_OPTIONS = {
  settings: { initialWindowSize: WINDOW_BYTES },
  maxSessionMemory: 2 ** 20,
  peerMaxConcurrentStreams: 2 ** 20,
  streamResetBurst: 2 ** 20,
  streamResetRate: 2 ** 20,
} as const satisfies SessionOptions & Record<string, unknown>;

/**
 * Takes a connection's socket for HTTP/2, which aborts the process if an earlier write is pending.
 * @throws ConnectionLost
 */
export async function socketOf(wire: Wire): Promise<Socket> {
  const socket = wire.release();
  await new Promise((resolve) => socket.write(Buffer.alloc(0), resolve));
  if (socket.destroyed) throw new ConnectionLost();
  // Only a tls.Server clears this flag of an accepted socket, and HTTP/2 would wait for that.
  return Object.assign(socket, { secureConnecting: false });
}

/**
 * Sets up one end of a tunnel, and closes it when the other end falls silent. The socket's `close`
 * event marks its end: the session's own can wait for a write that never completes.
 * @returns a function that closes it at once. `session.destroy` alone would wait for unsent data
 */
export function maintain(session: Http2Session, socket: Socket): () => void {
  const close = (): void => {
    session.destroy();
    socket.destroy();
  };
  let unanswered = 0;
  const timer = setInterval(() => {
    unanswered += 1;
    if (unanswered > SILENT_PINGS || session.destroyed) close();
    else if (unanswered === 1) session.ping(() => (unanswered = 0));
  }, PING_MS).unref();
  session.on('error', () => undefined);
  socket.on('close', () => clearInterval(timer));
  session.once('localSettings', () => session.setLocalWindowSize(16 * WINDOW_BYTES));
  return close;
}

/** Copies both ways. When either side closes, the other gets the remaining data, and is closed. */
export function splice(socket: Socket, stream: Http2Stream): void {
  socket.setNoDelay(true).pipe(stream).pipe(socket);
  socket.on('error', () => undefined).on('close', () => stream.resume().close());
  stream.on('error', () => undefined).on('close', () => socket.resume().destroySoon());
}
