import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../../drills/harness/ports.ts';
import {
  issue,
  openHttp2,
  overHttp1,
  overHttp2,
  serialOf,
  startHttpsLoad,
} from '../../../service/access/testing/https.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { ask, isProblem, startNginx, startUpstream } from '../../../testing/harness/nginx.ts';
import { testPrograms } from '../../../testing/harness/servers.ts';
import type { Certified } from '../../security/certificate.ts';
import { CertificateStore } from './certificate-store.ts';

const directory = temporaryDirectory('holdfast $https-');
const install = ({ certificate, key }: Certified) =>
  new CertificateStore(directory).install({ pem: certificate + key, summary: '' });

async function start() {
  install(await issue());
  const upstream = await startUpstream();
  const [port = 0] = await freePorts(1);
  const tls = { port, store: directory, nginxVersion: (await testPrograms()).nginx.version };
  const { port: httpPort } = await startNginx([upstream], { tls, cacheSeconds: 60 });
  return { upstream, port, httpPort, url: `https://127.0.0.1:${port}` };
}

test('nginx passes the scheme and host of an HTTP/2 request to the service, and caches HTTPS and HTTP responses separately', async () => {
  const { upstream, port, httpPort, url } = await start();
  const session = await openHttp2(url);
  assert.equal((await overHttp2(session, 'GET', { 'x-forwarded-proto': 'http' })).status, 200);
  assert.equal((await overHttp2(session)).headers['x-cache'], 'HIT');
  session.close();
  const host = upstream.seen[0]?.headers.host ?? '';
  assert.equal(host, `localhost:${port}`);
  await ask(httpPort, { headers: { host, 'x-forwarded-proto': 'https' } });
  assert.deepEqual(
    upstream.seen.map(({ headers }) => headers['x-forwarded-proto']),
    ['https', 'http'],
  );
  isProblem(await ask(port), 400);
});

test('no handshake fails while the certificate and its key are replaced 100 times', async () => {
  const { url } = await start();
  const end = await startHttpsLoad([url, url], {}, 0);
  const stale: number[] = [];
  for (let round = 0; round < 100; round += 1) {
    const next = await issue();
    install(next);
    if ((await overHttp1(url)).serial !== serialOf(next)) stale.push(round);
    await sleep(5);
  }
  assert.deepEqual((await end()).failures, []);
  assert.deepEqual(stale, []);
});
