/* Operators of both releases issue certificates from one CA during a rolling upgrade or a rollback. */

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'node:test';
import { AsnConvert } from '@peculiar/asn1-schema';
import { Certificate } from '@peculiar/asn1-x509';
import * as today from '../../common/security/certificate.ts';
import { checkOut, commitOf, requiring } from './release.ts';

const COMMIT = commitOf('0.6.0');

const encodedName = ({ raw }: X509Certificate, field: 'issuer' | 'subject'): ArrayBuffer =>
  AsnConvert.serialize(AsnConvert.parse(raw, Certificate).tbsCertificate[field]);

test("each release issues valid certificates from the other's CA", requiring(COMMIT), async () => {
  const file = join(await checkOut(COMMIT), 'common/security/certificate.ts');
  const released = (await import(file)) as typeof today;
  for (const [creator, issuer] of [
    [released, today],
    [today, released],
  ] as const) {
    const authority = await creator.makeAuthority();
    const server = await issuer.makeCertificate(authority, { names: ['localhost'], days: 1 });
    const ca = new X509Certificate(authority.certificate);
    const own = new X509Certificate(server.certificate);
    assert.ok(own.checkIssued(ca) && own.verify(ca.publicKey));
    // Go compares the names byte by byte.
    assert.deepEqual(encodedName(own, 'issuer'), encodedName(ca, 'subject'));
  }
});
