import type { ConnectionOptions, SslOptions } from 'mysql2';
import { TlsRequired } from '../errors.ts';

/** TLS settings. Share one object among connections: the driver caches TLS sessions per object. */
export interface Encryption {
  readonly ssl: Pick<SslOptions, 'ca' | 'verifyIdentity' | 'ecdhCurve'>;
}

/** mysql2's error code for a server without TLS. At that point the client has sent nothing. */
export const NO_TLS = 'HANDSHAKE_NO_SSL_SUPPORT';

/** The hosts to which this process has had a TLS connection. */
const encryptedHosts = new Set<string>();

/**
 * Builds the TLS settings for connections to the members.
 * @param ca CA certificates (PEM) that verify the members. An empty string disables TLS
 */
export function encryptionBy(ca: string): Encryption | undefined {
  if (ca === '') return undefined;
  // Offer P-256 first. MySQL refuses Node's default first curve, which would cost another round
  // trip.
  return { ssl: { ca, verifyIdentity: true, ecdhCurve: 'P-256:X25519' } };
}

/**
 * Returns the mysql2 options for connecting with or without TLS. Without TLS, the password is
 * encrypted with a public key that the server sends. This protects the password from eavesdropping,
 * but not from an attacker who can alter packets.
 */
export const driverOptions = (encryption: Encryption | undefined): ConnectionOptions =>
  encryption === undefined ? { allowPublicKeyRetrieval: true } : { ssl: encryption.ssl };

/** Settings to verify a member that is reached at another address, such as a forwarded port. */
export interface TlsPeer {
  /** CA certificates (PEM). */
  readonly ca: string;
  /** A name in the member's certificate. */
  readonly name: string;
}

/**
 * Driver options for a connection whose `stream` the caller opens. The driver then uses `host` only
 * to verify the certificate.
 * @param peer undefined disables encryption
 */
export const streamOptions = (peer: TlsPeer | undefined): ConnectionOptions =>
  peer === undefined
    ? driverOptions(undefined)
    : { host: peer.name, ...driverOptions(encryptionBy(peer.ca)) };

/**
 * Connects with TLS. The server greeting is not authenticated, so a greeting without TLS never causes
 * a fallback to plaintext.
 * @param connect makes one connection attempt
 * @throws TlsRequired, or the error from `connect`
 */
export async function encrypted<T>(
  host: string,
  encryption: Encryption | undefined,
  connect: (encryption: Encryption | undefined) => Promise<T>,
): Promise<T> {
  if (encryption === undefined) return connect(undefined);
  try {
    const connected = await connect(encryption);
    encryptedHosts.add(host);
    return connected;
  } catch (cause) {
    if ((cause as { readonly code?: string }).code !== NO_TLS) throw cause;
    throw new TlsRequired(host, { cause });
  }
}

/** Whether this process has had an encrypted connection to a host. */
export const hasEncrypted = (host: string): boolean => encryptedHosts.has(host);
