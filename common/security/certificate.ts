import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';
import { isIPv4 } from 'node:net';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';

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
const CA_NAME = 'holdfast CA';
/** The CA is long-lived: only this installation trusts it, and its expiry would cause an outage. */
const CA_DAYS = 50 * 365;
const CLOCK_SKEW_MS = DAY_MS;
const COMMON_NAME = '2.5.4.3';
const ECDSA_WITH_SHA256 = new x509.AlgorithmIdentifier({ algorithm: '1.2.840.10045.4.3.2' });

function distinguishedName(utf8String: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String });
  const attribute = new x509.AttributeTypeAndValue({ type: COMMON_NAME, value });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

const extension = (extnID: string, value: object, { critical = false } = {}): x509.Extension =>
  new x509.Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) });

const newKey = (): KeyObject => generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;

const publicKeyOf = (key: KeyObject): Buffer =>
  createPublicKey(key).export({ type: 'spki', format: 'der' });

/**
 * Derives a key identifier from a public key. The derivation must never change, because existing CA
 * certificates contain the result.
 */
const identifierOf = (key: KeyObject): x509.KeyIdentifier =>
  new x509.KeyIdentifier(createHash('sha256').update(publicKeyOf(key)).digest().subarray(0, 20));

interface Subject {
  readonly name: string;
  readonly key: KeyObject;
  readonly days: number;
}

function issue(
  { name, key, days }: Subject,
  caKey: KeyObject,
  extensions: x509.Extension[],
): Certified {
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    // The leading 1 keeps the serial number positive.
    serialNumber: Uint8Array.of(1, ...randomBytes(15)).buffer,
    signature: ECDSA_WITH_SHA256,
    issuer: distinguishedName(CA_NAME),
    validity: new x509.Validity({
      notBefore: new Date(Date.now() - CLOCK_SKEW_MS),
      notAfter: new Date(Date.now() + days * DAY_MS),
    }),
    subject: distinguishedName(name),
    subjectPublicKeyInfo: AsnConvert.parse(publicKeyOf(key), x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions(extensions),
  });
  const signature = sign('sha256', Buffer.from(AsnConvert.serialize(tbsCertificate)), caKey);
  const signed = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm: ECDSA_WITH_SHA256,
    signatureValue: Uint8Array.from(signature).buffer,
  });
  return {
    certificate: new X509Certificate(Buffer.from(AsnConvert.serialize(signed))).toString(),
    key: key.export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}

/** Creates a certificate authority (CA), which can only sign certificates. */
export function makeAuthority(): Certified {
  const key = newKey();
  const constraints = new x509.BasicConstraints({ cA: true });
  const usage = new x509.KeyUsage(x509.KeyUsageFlags.keyCertSign);
  return issue({ name: CA_NAME, key, days: CA_DAYS }, key, [
    extension(x509.id_ce_basicConstraints, constraints, { critical: true }),
    extension(x509.id_ce_keyUsage, usage, { critical: true }),
    extension(x509.id_ce_subjectKeyIdentifier, identifierOf(key)),
  ]);
}

/**
 * Issues a server certificate.
 * @param names IPv4 addresses, or host names in which `*` matches one label
 */
export function makeCertificate(
  authority: Certified,
  { names, days }: { names: readonly string[]; days: number },
): Certified {
  const caKey = createPrivateKey(authority.key);
  const alternatives = names.map(
    (name) => new x509.GeneralName(isIPv4(name) ? { iPAddress: name } : { dNSName: name }),
  );
  const signer = new x509.AuthorityKeyIdentifier({ keyIdentifier: identifierOf(caKey) });
  return issue({ name: 'holdfast', key: newKey(), days }, caKey, [
    extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(alternatives)),
    extension(x509.id_ce_authorityKeyIdentifier, signer),
  ]);
}
