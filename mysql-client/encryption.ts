import type { ConnectionOptions, SslOptions } from 'mysql2';

/** How connections are encrypted. One object serves all: the driver keeps TLS sessions for it. */
export type Encryption = Pick<SslOptions, 'ca' | 'verifyIdentity' | 'ecdhCurve'>;

/** mysql2: the server does not offer TLS. */
const NO_TLS = 'HANDSHAKE_NO_SSL_SUPPORT';

/** Hosts that have encrypted a connection of this process. */
const known = new Set<string>();

/**
 * @param ca CA certificates (PEM) that verify the members; empty: no encryption
 */
export function encryptionBy(ca: string): Encryption | undefined {
  if (ca === '') return undefined;
  // MySQL refuses the curve that Node offers first, which would cost another round trip.
  return { ca, verifyIdentity: true, ecdhCurve: 'P-256:X25519' };
}

/**
 * Without TLS, the password is encrypted with a key that the server sends. That hides it from a
 * listener, but not from somebody who can change packets.
 */
export const driverOptions = (encryption: Encryption | undefined): ConnectionOptions =>
  encryption === undefined ? { allowPublicKeyRetrieval: true } : { ssl: encryption };

/**
 * Connects with TLS. Without it only to a host that says it has none, and has never had any: in
 * an update of an installation without TLS, members of both kinds serve for some minutes.
 * @param connect makes one attempt
 * @throws what `connect` throws
 */
export async function encrypted<T>(
  host: string,
  encryption: Encryption | undefined,
  connect: (encryption: Encryption | undefined) => Promise<T>,
): Promise<T> {
  if (encryption === undefined) return connect(undefined);
  try {
    const connected = await connect(encryption);
    known.add(host);
    return connected;
  } catch (error) {
    if ((error as { readonly code?: string }).code !== NO_TLS || known.has(host)) throw error;
    return connect(undefined);
  }
}

/** Whether this process has had an encrypted connection to a host. */
export const hasEncrypted = (host: string): boolean => known.has(host);
