import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, request, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { CACHE_DIR } from '../../common/paths.ts';
import { temporaryDirectory } from '../../harness/directory.ts';
import { findRestic } from '../../platform/local/programs/programs.ts';
import { slowTest } from '../../testing/tiers.ts';
import { Archive } from '../binlogs/archive.ts';
import { startS3 } from '../testing/s3.ts';
import { Repository } from './repository.ts';
import { Uploader } from './uploader.ts';

/* Injects the faults of an object store through a proxy. */

const LIMIT = { timeout: 400_000 };
const restic = await findRestic({ cacheDir: CACHE_DIR, report: () => undefined });
const TABLE = randomBytes(300_000);

/** Returns true if it has handled the request. */
type Fault = (incoming: IncomingMessage, response: ServerResponse) => boolean | Promise<boolean>;

const deny = (response: ServerResponse): boolean =>
  Boolean(
    response
      .writeHead(403, { 'content-type': 'application/xml' })
      .end('<Error><Code>AccessDenied</Code><Message>Access Denied.</Message></Error>'),
  );

async function setUp(t: TestContext) {
  const { port, server } = await startS3();
  const state = { fault: (() => false) as Fault, writes: 0, cutsAbove: Infinity };
  const forward = async (incoming: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method, url: path, headers } = incoming;
    if (method === 'PUT' || method === 'DELETE') state.writes += 1;
    if (await state.fault(incoming, response)) return;
    const upstream = request({ host: '127.0.0.1', port, method, path, headers }, (result) => {
      response.writeHead(result.statusCode ?? 500, result.headers);
      if (Number(result.headers['content-length']) > state.cutsAbove)
        result.once('data', (part) =>
          response.write(part.subarray(0, 100), () => response.destroy()),
        );
      else result.pipe(response);
    });
    incoming.pipe(upstream.on('error', () => response.destroy()));
  };
  const proxy = createServer((incoming, response) => void forward(incoming, response));
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => [proxy, server].map((one) => one.close().closeAllConnections()));
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'first', AWS_SECRET_ACCESS_KEY: 'b' });
  const directory = temporaryDirectory('holdfast-faults-');
  const location = `s3:http://127.0.0.1:${(proxy.address() as AddressInfo).port}/bucket/backups`;
  const repository = new Repository({
    restic,
    location,
    password: 'a',
    cacheDir: join(directory, 'cache'),
  });
  await repository.create();
  const data = join(directory, 'data');
  mkdirSync(data);
  writeFileSync(join(data, 'table'), TABLE);
  writeFileSync(join(data, 'expiring'), randomBytes(300_000));
  const upload = async (...names: string[]) =>
    (
      await repository.upload(
        { cluster: 'c', kind: 'copy', directory: data, names, report() {} },
        t.signal,
      )
    ).id;
  return { state, directory, repository, upload, back: { directory: join(directory, 'back') } };
}

slowTest('a restore writes nothing, and a cut download is not corruption', LIMIT, async (t) => {
  const { state, repository, upload, back } = await setUp(t);
  const id = await upload('table');
  Object.assign(state, { writes: 0, cutsAbove: 100_000 });
  await assert.rejects(repository.restore(id, back, t.signal), {
    code: 'BACKUP_REPOSITORY_UNAVAILABLE',
  });
  state.cutsAbove = Infinity;
  await repository.restore(id, back, t.signal);
  assert.deepEqual(
    [readFileSync(join(back.directory, 'table')).equals(TABLE), state.writes],
    [true, 0],
  );
});

slowTest('a restore starts over when a prune moves its data', LIMIT, async (t) => {
  const { state, repository, upload, back } = await setUp(t);
  await upload('table', 'expiring');
  const id = await upload('table');
  state.fault = async ({ url = '', headers }) => {
    const [, from, to] = /(\d+)-(\d+)/.exec(headers.range ?? '') ?? [];
    if (!url.includes('/data/') || !(Number(to) - Number(from) > 100_000)) return false;
    state.fault = () => false;
    await repository.tidy('c', [id]);
    return false;
  };
  const reported: string[] = [];
  await repository.restore(id, { ...back, report: (text) => reported.push(text) }, t.signal);
  assert.match(reported.join(), /a prune has moved data/);
  assert.ok(readFileSync(join(back.directory, 'table')).equals(TABLE));
});

slowTest('rotated credentials are used without a restart', LIMIT, async (t) => {
  const { state, repository } = await setUp(t);
  state.fault = ({ headers }, response) =>
    !String(headers.authorization).includes('Credential=second/') && deny(response);
  await assert.rejects(repository.find(), /was denied/);
  process.env['AWS_ACCESS_KEY_ID'] = 'second';
  await repository.find();
});

slowTest('a failed prune stays a problem until a prune succeeds', LIMIT, async (t) => {
  const { state, directory, repository } = await setUp(t);
  const archive = Archive.open(join(directory, 'archive'), '9.7.4');
  archive.begin(new Map());
  const uploader = new Uploader({ archive, repository, directory, uploadMs: 5000 });
  for (let count = 0; count < 3; count += 1) await uploader.upload(t.signal);
  state.fault = ({ method, url = '' }, response) =>
    method === 'DELETE' && !url.includes('/locks/') && deny(response);
  await uploader.prune(t.signal);
  await uploader.upload(t.signal);
  assert.equal(uploader.problem, undefined);
  assert.match(uploader.pruneProblem ?? '', /^Expired backups cannot be deleted.*was denied/);
  state.fault = () => false;
  await uploader.prune(t.signal);
  assert.equal(uploader.pruneProblem, undefined);
});
