import assert from 'node:assert/strict';
import { createPrivateKey, sign, X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { AsnConvert } from '@peculiar/asn1-schema';
import { Certificate, Validity } from '@peculiar/asn1-x509';
import { makeAuthority, makeCertificate, type Certified } from '../security/certificate.ts';
import { certificateBlocks, certificateExpiries } from './certificates.ts';
import { expiryViews } from './expiry.ts';

const DAY_MS = 86_400_000;
const authority = await makeAuthority();
const leaf = await makeCertificate(authority, { names: ['localhost'], days: 365 });

/** Signs a certificate of `authority` again, with dates in days from now. */
function dated({ certificate }: Certified, from: number, until: number): string {
  const parsed = AsnConvert.parse(new X509Certificate(certificate).raw, Certificate);
  parsed.tbsCertificate.validity = new Validity({
    notBefore: new Date(Date.now() + from * DAY_MS),
    notAfter: new Date(Date.now() + until * DAY_MS),
  });
  const signed = Buffer.from(AsnConvert.serialize(parsed.tbsCertificate));
  const signature = sign('sha256', signed, createPrivateKey(authority.key));
  parsed.signatureValue = Uint8Array.from(signature).buffer;
  return new X509Certificate(Buffer.from(AsnConvert.serialize(parsed))).toString();
}

const viewsOf = (pem: string) =>
  expiryViews(certificateExpiries('mysql', pem, 'kubernetes'), Date.now());
const statesOf = (pem: string) => viewsOf(pem).map(({ name, state }) => `${name} ${state}`);

test('warns in the last eighth of a lifetime, and at most 30 days before the expiry', () => {
  for (const [lifetime, left, state] of [
    [1, 1 / 3, 'valid'],
    [1, 0.1, 'expiring'],
    [90, 15, 'valid'],
    [90, 11, 'expiring'],
    [3650, 31, 'valid'],
    [3650, 29, 'expiring'],
    [90, -0.01, 'expired'],
  ] as const)
    assert.deepEqual(statesOf(dated(leaf, left - lifetime, left)), [`mysql ${state}`]);
});

test('reports a CA that expires before its certificate, in any order of the file', () => {
  const ca = dated(authority, -3000, 5);
  for (const pem of [leaf.certificate + ca, ca + leaf.key + leaf.certificate])
    assert.deepEqual(statesOf(pem), ['mysql-ca expiring', 'mysql valid']);
  assert.match(viewsOf(ca + leaf.certificate)[0]?.remedy ?? '', /restart web, operator/);
});

test('ignores an expired CA that a bundle also has in a renewed form, or that signed nothing', async () => {
  const expired = dated(authority, -3000, -5);
  assert.deepEqual(statesOf(leaf.certificate + expired + authority.certificate), [
    'mysql valid',
    'mysql-ca valid',
  ]);
  const other = await makeCertificate(await makeAuthority(), { names: ['localhost'], days: 365 });
  assert.deepEqual(statesOf(other.certificate + expired), ['mysql valid']);
});

test('skips private keys and damaged certificates', () => {
  assert.deepEqual(certificateBlocks(leaf.certificate + leaf.key), [leaf.certificate]);
  const damaged = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
  assert.deepEqual(statesOf(damaged + leaf.certificate), ['mysql valid']);
  assert.deepEqual(statesOf(''), []);
});
