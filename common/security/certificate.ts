import { createPrivateKey, hash, KeyObject, type webcrypto } from 'node:crypto';
import { isIPv4 } from 'node:net';
import type * as X509 from '@peculiar/x509';

/** Absolute paths of PEM files. They may be replaced while a server runs. */
export interface CertificateFiles {
  /** The certificate of the CA that signed all server certificates. */
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}

/** A certificate and its private key, both PEM. */
export interface Certified {
  readonly certificate: string;
  readonly key: string;
}

const DAY_MS = 86_400_000;
/** The CA is long-lived: only this installation trusts it, and its expiry would cause an outage. */
const CA_DAYS = 50 * 365;
const CLOCK_SKEW_MS = DAY_MS;
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** Loaded on demand, because it takes 12 MB and most processes never issue a certificate. */
async function library(): Promise<typeof X509> {
  await import('reflect-metadata');
  return await import('@peculiar/x509');
}

const newKeys = (): Promise<webcrypto.CryptoKeyPair> =>
  crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);

const validFor = (days: number): { notBefore: Date; notAfter: Date } => ({
  notBefore: new Date(Date.now() - CLOCK_SKEW_MS),
  notAfter: new Date(Date.now() + days * DAY_MS),
});

const pemOf = (certificate: X509.X509Certificate, key: webcrypto.CryptoKey): Certified => ({
  certificate: `${certificate.toString('pem')}\n`,
  key: KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }),
});

/**
 * Creates a certificate authority (CA), which can only sign certificates. The encoding of its name
 * and the derivation of its key identifier must not change: an operator of the previous release
 * assumes both when it issues a certificate.
 */
export async function makeAuthority(): Promise<Certified> {
  const x509 = await library();
  const keys = await newKeys();
  const publicKey = KeyObject.from(keys.publicKey).export({ type: 'spki', format: 'der' });
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: new x509.Name([{ CN: [{ utf8String: 'holdfast CA' }] }]),
    keys,
    signingAlgorithm: ALGORITHM,
    ...validFor(CA_DAYS),
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
      new x509.SubjectKeyIdentifierExtension(hash('sha256', publicKey).slice(0, 40)),
    ],
  });
  return pemOf(certificate, keys.privateKey);
}

/**
 * Issues a server certificate.
 * @param names IPv4 addresses, or host names in which `*` matches one label
 */
export async function makeCertificate(
  authority: Certified,
  { names, days }: { names: readonly string[]; days: number },
): Promise<Certified> {
  const x509 = await library();
  const ca = new x509.X509Certificate(authority.certificate);
  // OpenSSL finds the issuer by the identifier that its certificate has, however that was derived.
  const { keyId } = ca.getExtension(x509.SubjectKeyIdentifierExtension) ?? {};
  const keys = await newKeys();
  const certificate = await x509.X509CertificateGenerator.create({
    subject: 'CN=holdfast',
    issuer: ca.subjectName,
    publicKey: keys.publicKey,
    signingKey: createPrivateKey(authority.key).toCryptoKey(ALGORITHM, false, ['sign']),
    signingAlgorithm: ALGORITHM,
    ...validFor(days),
    extensions: [
      new x509.SubjectAlternativeNameExtension(
        names.map((value) => ({ type: isIPv4(value) ? 'ip' : 'dns', value })),
      ),
      ...(keyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(keyId)]),
    ],
  });
  return pemOf(certificate, keys.privateKey);
}
