import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { zstdCompressSync } from 'node:zlib';
import { zipSync } from 'fflate';
import { temporaryDirectory } from '../../../../testing/harness/directory.ts';
import { fetchProducts } from '../fetch.ts';
import { Channel, configuredMirror } from './channel.ts';
import { pinOf } from './pin.ts';

/** Starts a mirror, and uses it until the end of the test. */
async function useMirror(
  t: TestContext,
  listener: RequestListener,
): Promise<{ readonly server: Server; readonly host: string }> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { env } = process;
  process.env = { PATH: env['PATH'], HOLDFAST_CONDA_MIRROR: `http://me:s%40cret@${host}/forge` };
  t.after(() => {
    process.env = env;
    server.close().closeAllConnections();
  });
  return { server, host };
}

function condaPackage(): Uint8Array {
  const cwd = temporaryDirectory('holdfast-package-');
  writeFileSync(join(cwd, 'hello'), 'world');
  const tar = execFileSync('tar', ['-c', '-f', '-', 'hello'], { cwd });
  return zipSync({
    'metadata.json': Buffer.from('{}'),
    'pkg-hello.tar.zst': zstdCompressSync(tar),
  });
}

const PACKAGE = condaPackage();

function installInto(root: string, sha256 = hash('sha256', PACKAGE)): Promise<void> {
  const packages = [{ file: 'noarch/hello.conda', bytes: PACKAGE.length, sha256 }];
  return new Channel(undefined).install('hello', { version: '1', packages }, root, () => {});
}

test('installs a package through a proxy, from a mirror that needs a password and redirects', async (t) => {
  const { host, server: mirror } = await useMirror(t, ({ url, headers }, response) => {
    if (headers.authorization !== 'Basic bWU6c0BjcmV0') response.writeHead(401).end();
    else if (url?.endsWith('/forge/noarch/hello.conda'))
      response.writeHead(302, { location: '/blob' }).end();
    else response.end(url?.endsWith('/blob') ? PACKAGE : '');
  });
  const proxied = new Set<string | undefined>();
  await using proxy = createServer((request, response) => {
    proxied.add(request.headers.host);
    mirror.emit('request', request, response);
  }).on('connect', ({ url }, socket) => {
    proxied.add(url);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    mirror.emit('connection', socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  process.env['HTTP_PROXY'] = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const root = temporaryDirectory('holdfast-conda-');
  await installInto(root);
  assert.equal(readFileSync(join(root, 'hello'), 'utf8'), 'world');
  assert.deepEqual([...proxied], [host]);
});

test('does not unpack a well-formed package with another checksum', async (t) => {
  await useMirror(t, (_, response) => response.end(PACKAGE));
  const root = temporaryDirectory('holdfast-conda-');
  await assert.rejects(installInto(root, '0'.repeat(64)), /checksum is \w{64}, not 0{64}\./);
  assert.deepEqual(readdirSync(root), []);
});

const BYTES = pinOf('nginx')?.packages[0]?.bytes ?? 0;
const FAILURES: Readonly<Record<string, readonly [RequestListener, RegExp]>> = {
  damaged: [(_, response) => response.end(Buffer.alloc(BYTES)), /SHA-256 checksum is/],
  truncated: [(_, response) => response.end('PK'), /truncated after 2 of \d+ bytes/],
  oversized: [(_, response) => response.write(Buffer.alloc(BYTES + 1)), /longer than the expected/],
  interrupted: [
    (_, response) => response.write('PK', () => response.destroy()),
    /terminated|fetch failed/,
  ],
  missing: [(_, response) => response.writeHead(404).end(), /HTTP status 404/],
};

for (const [kind, [listener, reason]] of Object.entries(FAILURES))
  test(
    `refuses a download that is ${kind}, and leaves nothing in the cache`,
    { skip: BYTES === 0 && 'needs x86-64 Linux with glibc' },
    async (t) => {
      await useMirror(t, listener);
      const withoutApt = temporaryDirectory('holdfast-path-');
      for (const name of ['flock', 'cat', 'tar']) {
        const path = execFileSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' });
        symlinkSync(path.trim(), join(withoutApt, name));
      }
      process.env['PATH'] = withoutApt;
      const cacheDir = temporaryDirectory('holdfast-conda-');
      const fetching = fetchProducts({ nginx: ['nginx'] }, { cacheDir, report: () => {} });
      await assert.rejects(fetching, { code: 'DOWNLOAD_FAILED', message: reason });
      await assert.rejects(
        fetching,
        /Downloading nginx [\d.]+ from 127\.0\.0\.1:\d+ failed: linux-64\//,
      );
      assert.deepEqual(readdirSync(join(cacheDir, 'programs')), ['lock']);
    },
  );

test('prefers HOLDFAST_CONDA_MIRROR to CONDA_CHANNEL_ALIAS, and rejects a value that is not a URL', () => {
  const alias = { CONDA_CHANNEL_ALIAS: 'https://a.example/conda/' };
  assert.equal(configuredMirror({ HOLDFAST_CONDA_MIRROR: '' }), undefined);
  assert.equal(configuredMirror(alias), 'https://a.example/conda/conda-forge/');
  assert.equal(
    configuredMirror({ ...alias, HOLDFAST_CONDA_MIRROR: 'https://b.example' }),
    'https://b.example/',
  );
  assert.throws(() => configuredMirror({ HOLDFAST_CONDA_MIRROR: 'b.example:80' }), {
    code: 'INVALID_CONFIG',
  });
});
