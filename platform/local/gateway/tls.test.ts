import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { settingsFrom } from '../../../common/config/settings.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { prepareGatewayTls } from './tls.ts';

test("the gateway's TLS certificate is regenerated only if it is damaged or its CA certificate is missing", async () => {
  const dataDir = temporaryDirectory('holdfast-');
  const ca = join(dataDir, 'gateway-tls/ca.pem');
  const server = join(dataDir, 'gateway-tls/server.pem');
  const prepare = async () => {
    await prepareGatewayTls(dataDir, settingsFrom([]));
    const served = new X509Certificate(readFileSync(server));
    assert.ok(served.verify(new X509Certificate(readFileSync(ca)).publicKey));
    assert.equal(served.subjectAltName, 'DNS:localhost, IP Address:127.0.0.1');
    assert.equal(statSync(server).mode & 0o777, 0o600);
    return served.serialNumber;
  };
  const first = await prepare();
  assert.equal(await prepare(), first);
  writeFileSync(server, '');
  const second = await prepare();
  rmSync(ca);
  assert.equal(new Set([first, second, await prepare()]).size, 3);
});
