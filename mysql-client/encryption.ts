import type { ConnectionOptions, SslOptions } from 'mysql2';
import { TlsRequired } from './errors.ts';

/** How connections are encrypted. One object serves all: the driver keeps TLS sessions for it. */
export interface Encryption {
  readonly ssl: Pick<SslOptions, 'ca' | 'verifyIdentity' | 'ecdhCurve'>;
  /** Accepts a host that offers no TLS, until this process has had a TLS connection to it. */
  readonly allowPlaintext: boolean;
}

/** mysql2: the server does not offer TLS. It has sent nothing by then. */
export const NO_TLS = 'HANDSHAKE_NO_SSL_SUPPORT';

/** How this process reaches each host. `tls` is final. */
const transports = new Map<string, 'tls' | 'plaintext'>();

/**
 * @param ca CA certificates (PEM) that verify the members; empty: no encryption
 */
export function encryptionBy(ca: string, { allowPlaintext = false } = {}): Encryption | undefined {
  if (ca === '') return undefined;
  // MySQL refuses the curve that Node offers first, which would cost another round trip.
  return { ssl: { ca, verifyIdentity: true, ecdhCurve: 'P-256:X25519' }, allowPlaintext };
}

/**
 * Without TLS, the password is encrypted with a key that the server sends. That hides it from a
 * listener, but not from somebody who can change packets.
 */
export const driverOptions = (encryption: Encryption | undefined): ConnectionOptions =>
  encryption === undefined ? { allowPublicKeyRetrieval: true } : { ssl: encryption.ssl };

/** What verifies a member that is reached under another address, such as a forwarded port. */
export interface TlsPeer {
  /** CA certificates (PEM). */
  readonly ca: string;
  /** A name in the member's certificate. */
  readonly name: string;
}

/**
 * For a connection whose `stream` the caller opens. The driver then only verifies `host`.
 * @param peer undefined: no encryption
 */
export const streamOptions = (peer: TlsPeer | undefined): ConnectionOptions =>
  peer === undefined
    ? driverOptions(undefined)
    : { host: peer.name, ...driverOptions(encryptionBy(peer.ca)) };

/**
 * Connects with TLS. A server's greeting is not authenticated, so its claim to have no TLS counts
 * only where the caller has allowed plaintext.
 * @param connect makes one attempt
 * @throws TlsRequired; what `connect` throws
 */
export async function encrypted<T>(
  host: string,
  encryption: Encryption | undefined,
  connect: (encryption: Encryption | undefined) => Promise<T>,
): Promise<T> {
  if (encryption === undefined) return connect(undefined);
  try {
    const connected = await connect(encryption);
    transports.set(host, 'tls');
    return connected;
  } catch (cause) {
    if ((cause as { readonly code?: string }).code !== NO_TLS) throw cause;
    if (!encryption.allowPlaintext || hasEncrypted(host)) throw new TlsRequired(host, { cause });
    transports.set(host, 'plaintext');
    return connect(undefined);
  }
}

/** Whether this process has had an encrypted connection to a host. */
export const hasEncrypted = (host: string): boolean => transports.get(host) === 'tls';

/** Whether this process has accepted plaintext from a host, which has not offered TLS since. */
export const hasFallenBack = (host: string): boolean => transports.get(host) === 'plaintext';
