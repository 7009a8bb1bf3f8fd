import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { connect, createServer } from 'node:tls';
import { makeAuthority, makeCertificate } from './certificate.ts';

const NAMES = ['*.mysql.here.svc.cluster.local', 'mysql-primary'];
const DAY_MS = 86_400_000;
const authority = await makeAuthority();
const server = await makeCertificate(authority, { names: NAMES, days: 90 });

test('issues a CA-signed certificate with the requested names and validity', () => {
  const [ca, own] = [authority, server].map(({ certificate }) => new X509Certificate(certificate));
  assert.ok(ca !== undefined && own !== undefined);
  assert.equal(ca.ca, true);
  assert.equal(own.ca, false);
  assert.ok(own.checkIssued(ca) && own.verify(ca.publicKey));
  assert.equal(own.checkHost('mysql-0.mysql.here.svc.cluster.local'), NAMES[0]);
  assert.equal(own.checkHost('mysql-primary'), 'mysql-primary');
  assert.equal(own.checkHost('mysql-0.mysql.there.svc.cluster.local'), undefined);
  const days = (own.validToDate.getTime() - Date.now()) / DAY_MS;
  assert.ok(days > 89 && days <= 90, `${days}`);
  // The CA's expiry also tests dates after 2049, which X.509 encodes differently (as
  // GeneralizedTime).
  assert.ok(ca.validToDate.getTime() - Date.now() > 49 * 365 * DAY_MS);
});

test('a TLS client verifies the server with only the CA certificate', async (t) => {
  const { certificate: cert, key } = server;
  const listening = createServer({ cert, key }, (socket) => socket.end()).listen(0, '127.0.0.1');
  t.after(() => listening.close());
  await once(listening, 'listening');
  const { port } = listening.address() as AddressInfo;
  const shake = async (ca: string, servername: string): Promise<void> => {
    const socket = connect({ host: '127.0.0.1', port, ca, servername });
    await once(socket, 'secureConnect').finally(() => socket.destroy());
  };
  await shake(authority.certificate, 'mysql-primary');
  await assert.rejects(shake(authority.certificate, 'elsewhere'), {
    code: 'ERR_TLS_CERT_ALTNAME_INVALID',
  });
  await assert.rejects(shake((await makeAuthority()).certificate, 'mysql-primary'), /certificate/);
});
