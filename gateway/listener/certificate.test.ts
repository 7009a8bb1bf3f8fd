import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { duplexPair } from 'node:stream';
import { test } from 'node:test';
import { TLSSocket, connect } from 'node:tls';
import { SILENT } from '../../common/mysql-client/log.ts';
import { makeAuthority, makeCertificate } from '../../common/security/certificate.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { ServedCertificate } from './certificate.ts';

async function servedName({ context }: ServedCertificate) {
  const [near, far] = duplexPair();
  const server = new TLSSocket(far, { isServer: true, secureContext: context });
  const client = connect({ socket: near, rejectUnauthorized: false });
  await once(client, 'secureConnect');
  const name = client.getPeerCertificate().subjectaltname;
  server.destroy();
  client.destroy();
  return name;
}

test('the gateway does not serve a renewed certificate until the key file matches, and warns once about the mismatch', async () => {
  const directory = temporaryDirectory('holdfast-gateway-tls-');
  const files = { certificate: join(directory, 'tls.crt'), key: join(directory, 'tls.key') };
  const issue = async (name: string) =>
    await makeCertificate(await makeAuthority(), { names: [name], days: 1 });
  const first = await issue('first');
  const second = await issue('second');
  const warnings: string[] = [];
  writeFileSync(files.certificate, first.certificate);
  writeFileSync(files.key, first.key);
  const served = new ServedCertificate(files, {
    ...SILENT,
    warn: (_, text) => warnings.push(text),
  });

  writeFileSync(files.certificate, second.certificate);
  served.refresh();
  served.refresh();
  assert.equal(await servedName(served), 'DNS:first');
  assert.equal(warnings.length, 1);
  assert.match(warnings[0] ?? '', /does not match .* The previous certificate stays in use\.$/);

  writeFileSync(files.key, second.key);
  served.refresh();
  assert.equal(await servedName(served), 'DNS:second');
});

test('the gateway starts with an expired certificate, warns of it, and loads its renewal', async () => {
  const file = join(temporaryDirectory('holdfast-gateway-tls-'), 'both.pem');
  const write = async (name: string, days: number) => {
    const { certificate, key } = await makeCertificate(await makeAuthority(), {
      names: [name],
      days,
    });
    writeFileSync(file, certificate + key);
  };
  const warnings: string[] = [];
  await write('expired', -0.5);
  const served = new ServedCertificate(
    { certificate: file, key: file },
    { ...SILENT, warn: (_, text) => warnings.push(text) },
  );
  assert.equal(await servedName(served), 'DNS:expired');
  assert.match(warnings.join(), /^Clients that verify .*both\.pem expired at .*Renew it\.$/);

  await write('renewed', 1);
  served.refresh();
  await write('expired-again', -0.5);
  served.refresh();
  assert.equal(await servedName(served), 'DNS:renewed');
});
