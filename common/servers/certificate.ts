import { X509Certificate, createPrivateKey, type KeyObject } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { readTextFile } from '../config/text-file.ts';
import { Problem } from '../errors/problem.ts';

/** The paths of the user's PEM files. Both may point to the same file. */
export interface PemFiles {
  readonly certificate: string;
  readonly key: string;
}

/** A validated certificate. */
export interface Certificate {
  /** The certificate, its intermediates and its private key. */
  readonly pem: string;
  /** The certificate's host names and expiry date, for logs. */
  readonly summary: string;
  /** The cause and the remedy, if the certificate is outside its validity period. */
  readonly dateProblem: string | undefined;
}

/** The warning for a gateway's certificate that has a {@link Certificate.dateProblem}. */
export const dateWarning = (dateProblem: string): string =>
  `Clients that verify the gateway's TLS certificate cannot connect: ${dateProblem}.`;

/** Like {@link dateWarning}, for nginx. */
export const httpsDateWarning = (dateProblem: string): string =>
  `Clients that verify the HTTPS certificate cannot connect: ${dateProblem}.`;

const CONVERT = 'Convert DER with openssl x509, or PKCS #12 with openssl pkcs12';

const refusal = (reason: string, cause?: unknown): Problem =>
  new Problem(`The TLS certificate is not usable: ${reason}.`, { code: 'INVALID_CONFIG', cause });

/**
 * Runs one step of reading or validating the certificate.
 * @throws Problem if `step` throws. `reason` turns the original error message into the explanation
 */
function orRefuse<T>(step: () => T, reason: (message: string) => string): T {
  try {
    return step();
  } catch (cause) {
    throw refusal(reason((cause as Error).message), cause);
  }
}

/**
 * Reads a PEM file and strips indentation and blank lines, which OpenSSL rejects in pasted text.
 */
const readPem = (path: string): string =>
  orRefuse(
    () => readTextFile(path).replaceAll(/\s*\n\s*/g, '\n'),
    (message) =>
      `reading ${path} failed (${message}). Check the path and its permissions. ${CONVERT}`,
  );

function readChain(path: string): readonly X509Certificate[] {
  const text = readPem(path);
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]*(?:-----END CERTIFICATE-----)?/g);
  if (blocks === null && text.includes('PRIVATE KEY-----'))
    throw refusal(`${path} is a private key, not a certificate. Swap the two files`);
  if (blocks === null) throw refusal(`${path} contains no PEM certificate. ${CONVERT}`);
  return orRefuse(
    () => blocks.map((block) => new X509Certificate(block)),
    () => `${path} is truncated or damaged. Copy it again`,
  );
}

function readKey(path: string): KeyObject {
  const text = readPem(path);
  if (/BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: *4,ENCRYPTED/.test(text))
    throw refusal(`the key in ${path} is encrypted. Remove its passphrase with openssl pkey`);
  return orRefuse(
    () => createPrivateKey(text),
    () =>
      `${path} contains no valid PEM private key. Set tls.key, in the settings or the Secret, to the certificate's key`,
  );
}

function dateProblemOf(leaf: X509Certificate, path: string): string | undefined {
  const { validFromDate: from, validToDate: until } = leaf;
  if (until.getTime() < Date.now()) return `${path} expired at ${until.toISOString()}. Renew it`;
  if (from.getTime() > Date.now())
    return `${path} is not valid before ${from.toISOString()}. Check the clock`;
  return undefined;
}

/**
 * Reads and validates a certificate with its key.
 * @throws Problem that names the cause and the remedy
 */
export function readCertificate(files: PemFiles): Certificate {
  const certificate = readCertificateOfAnyDate(files);
  if (certificate.dateProblem !== undefined) throw refusal(certificate.dateProblem);
  return certificate;
}

/**
 * Like {@link readCertificate}, but accepts a certificate outside its validity period. mysqld and
 * nginx start with one, and only the clients that verify it fail.
 */
export function readCertificateOfAnyDate(files: PemFiles): Certificate {
  const chain = readChain(files.certificate);
  const privateKey = readKey(files.key);
  const leaf = chain.find((one) => one.checkPrivateKey(privateKey));
  if (leaf === undefined)
    throw refusal(
      `the key in ${files.key} does not match ${files.certificate}. Use the key that it was issued for`,
    );
  // Put the leaf certificate first, because nginx uses the first one as the server certificate.
  const cert = [leaf, ...chain.filter((one) => one !== leaf)].map((one) => one.toString()).join('');
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' });
  orRefuse(
    // Validate at OpenSSL security level 2, the default of current Linux distributions. At that
    // level, nginx would fail every handshake with a certificate that is too weak.
    () => createSecureContext({ cert, key, ciphers: 'DEFAULT:@SECLEVEL=2' }),
    (message) =>
      `OpenSSL rejects ${files.certificate} (${message}). Use SHA-256, and ECDSA or RSA with at least 2048 bits`,
  );
  const names = JSON.stringify(leaf.subjectAltName ?? leaf.subject);
  return {
    pem: cert + key,
    summary: `${names}, valid until ${leaf.validToDate.toISOString()}`,
    dateProblem: dateProblemOf(leaf, files.certificate),
  };
}
