import assert from 'node:assert/strict';
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Certified } from '../../common/security/certificate.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { issue } from '../../service/access/testing/https.ts';
import {
  FIRST_TOKENS,
  type SecuredStack,
  refuseBadTokens,
  replaceCertificateUnderLoad,
} from '../../service/access/testing/scenarios.ts';
import { ask } from '../../service/testing/http.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { set, TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';
import { pathsIn } from './stack/layout.ts';

/** A directory with settings, a certificate and tokens. */
async function prepare() {
  const directory = temporaryDirectory('holdfast-edge-');
  const local = await TestStack.create({ env: { INIT_CWD: directory, LOG_LEVEL: 'debug' } });
  const httpsPort = local.config.httpPort + 1;
  const write = (name: string, text: string) => writeFileSync(join(directory, name), text);
  const writePair = ({ certificate, key }: Certified) => {
    write('cert.pem', certificate);
    write('key.pem', key);
  };
  write(
    'holdfast.yaml',
    'platforms: [local]\napi: { auth: all, tokensFile: tokens.txt }\n' +
      `edge: { cacheSeconds: 60, tls: { certificate: cert.pem, key: key.pem, port: ${httpsPort} } }\n`,
  );
  write('tokens.txt', FIRST_TOKENS);
  writePair(await issue());
  return { local, httpsPort, write, writePair };
}

test('holdfast start rejects a key of another certificate before it starts any process', async () => {
  const { local, writePair } = await prepare();
  writePair({ ...(await issue()), key: (await issue()).key });
  const { code, stderr } = await local.run('start');
  assert.notEqual(code, 0);
  assert.match(stderr, /key\.pem does not match .*cert\.pem/);
  assert.equal(existsSync(pathsIn(local.dataDir).process('mysql-0')), false);
});

slowTest('a local stack serves HTTPS and requires API tokens', { timeout: 230_000 }, async (t) => {
  const { local, httpsPort, write, writePair } = await prepare();
  t.after(local.kill);
  const { url } = await local.start();
  const { logs, log } = pathsIn(local.dataDir);
  const stack: SecuredStack = {
    httpUrls: [url],
    httpsUrls: [`https://127.0.0.1:${httpsPort}`],
    setCertificate: async (certified) => writePair(certified),
    setTokens: async (text, count) => {
      write('tokens.txt', text);
      for (const web of ['web-0', 'web-1'])
        await waitFor(`${web} to load the tokens`, async () =>
          readFileSync(log(web), 'utf8').includes(`"tokens":${count},`),
        );
    },
    logs: async () =>
      readdirSync(logs)
        .map((name) => readFileSync(join(logs, name), 'utf8'))
        .join(''),
    patienceMs: 30_000,
  };

  await t.test('no request fails while the HTTPS certificate is replaced under load', async () => {
    t.diagnostic(`${await replaceCertificateUnderLoad(stack)} requests, none failed`);
  });
  await t.test(
    'a request with a missing, wrong or revoked API token gets 401, even if the response is cached',
    () => refuseBadTokens(stack),
  );
  await t.test('the health check endpoints need no API token', async () => {
    for (const path of ['/healthz', '/readyz', '/startupz'])
      assert.equal((await ask(url, path)).status, 200, path);
  });
  await t.test(
    'the API rejects DNS rebinding, also for a cached response, after holdfast reload has turned authentication off',
    async () => {
      await local.output('reload', ...set('api.auth=none', 'api.tokensFile=null'));
      const post = async (headers: Record<string, string>) =>
        (await ask(url, '/api/property', { method: 'POST', body: { address: 'a' }, headers }))
          .status;
      const get = async (host: string) =>
        (await ask(url, '/api/property', { headers: { host } })).status;
      assert.equal(await post({ host: 'localhost' }), 201);
      assert.equal(await post({ host: 'site.test', origin: 'http://site.test' }), 403);
      assert.deepEqual([await get('localhost'), await get('site.test')], [200, 403]);
    },
  );
});
