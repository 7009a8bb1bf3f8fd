import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { credentials, refuse, startObjectStore } from '../testing/object-store.ts';
import { openUploader, repositoryIn } from '../testing/repository.ts';

/* Injects the faults of an object store through a proxy. */

const LIMIT = { timeout: 400_000 };
const TABLE = randomBytes(300_000);

async function setUp(t: TestContext) {
  const state = await startObjectStore();
  t.after(state.stop);
  Object.assign(process.env, credentials('first'));
  const directory = temporaryDirectory('holdfast-faults-');
  const repository = repositoryIn(directory, state.location);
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
  state.requests.length = 0;
  state.cutsAbove = 100_000;
  const reported: string[] = [];
  const report = (text: string) => reported.push(text);
  await assert.rejects(repository.restore(id, { ...back, report }, t.signal), {
    code: 'BACKUP_REPOSITORY_UNAVAILABLE',
  });
  assert.match(reported[0] ?? '', /^retrying a download: .*EOF/);
  state.cutsAbove = Infinity;
  await repository.restore(id, back, t.signal);
  assert.ok(readFileSync(join(back.directory, 'table')).equals(TABLE));
  assert.deepEqual(
    state.requests.filter((one) => !/^(?:GET|HEAD) /.test(one)),
    [],
  );
});

slowTest('a full bucket fails uploads with the cause, and still restores', LIMIT, async (t) => {
  const { state, repository, upload, back } = await setUp(t);
  const id = await upload('table');
  state.fault = ({ method }, response) =>
    method === 'PUT' &&
    refuse(response, 400, 'XMinioAdminBucketQuotaExceeded', 'Bucket quota exceeded');
  await assert.rejects(upload('expiring'), { code: 'DISK_FULL' });
  await repository.restore(id, back, t.signal);
  assert.ok(readFileSync(join(back.directory, 'table')).equals(TABLE));
});

slowTest(
  "restic's exit codes tell a missing repository from a wrong password",
  LIMIT,
  async (t) => {
    const { state, directory } = await setUp(t);
    const at = (location: string, password: string) => repositoryIn(directory, location, password);
    assert.equal(await at(`${state.location}-other`, 'a').exists(), false);
    await assert.rejects(at(state.location, 'b').exists(), { code: 'BACKUP_PASSWORD_INVALID' });
    state.stop();
    await assert.rejects(at(state.location, 'a').exists(), /cannot be reached/);
  },
);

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
    !String(headers.authorization).includes('Credential=second/') && refuse(response);
  await assert.rejects(repository.find(), /was denied/);
  Object.assign(process.env, credentials('second'));
  await repository.find();
});

slowTest('a failed prune stays a problem until a prune succeeds', LIMIT, async (t) => {
  const { state, directory, repository } = await setUp(t);
  const { uploader } = openUploader(directory, repository);
  for (let count = 0; count < 3; count += 1) await uploader.upload(t.signal);
  state.fault = ({ method, url = '' }, response) =>
    method === 'DELETE' && !url.includes('/locks/') && refuse(response);
  await uploader.prune(t.signal);
  await uploader.upload(t.signal);
  assert.equal(uploader.problem, undefined);
  assert.match(uploader.pruneProblem ?? '', /^Expired backups cannot be deleted.*was denied/);
  state.fault = () => false;
  await uploader.prune(t.signal);
  assert.equal(uploader.pruneProblem, undefined);

  // restic's locks then stay too, which must not pass for another cluster's upload.
  state.fault = ({ method }, response) => method === 'DELETE' && refuse(response);
  await uploader.upload(t.signal);
  await uploader.prune(t.signal);
  assert.match(uploader.pruneProblem ?? '', /^Expired backups cannot be deleted.*was denied/);
});

slowTest('a bucket that denies DELETE gets no more requests than any other', LIMIT, async (t) => {
  const { state, directory, repository } = await setUp(t);
  const { archive, uploader } = openUploader(directory, repository);
  let now = Date.now();
  t.mock.method(Date, 'now', () => now);
  /** Counts the requests of this many intervals, each of which has something new. */
  const requestsOf = async (intervals: number): Promise<number> => {
    state.requests.length = 0;
    for (let count = 0; count < intervals; count += 1) {
      now += 5000;
      archive.note({ installation: [{ at: now, values: {} }] });
      await uploader.uploadNew(t.signal);
    }
    return state.requests.length;
  };
  await requestsOf(1);
  const ordinary = await requestsOf(1);

  state.fault = ({ method }, response) => method === 'DELETE' && refuse(response);
  await requestsOf(3);
  assert.match(
    uploader.pruneProblem ?? '',
    /cannot delete its locks .*\(2 so far\).*Allow deletions/,
  );
  const requests = await requestsOf(30);
  t.diagnostic(`${requests} requests, and ordinarily ${30 * ordinary}`);
  assert.ok(requests <= 30 * ordinary);
  assert.ok((await repository.count('locks')) > 10, 'uploads continue');

  state.fault = () => false;
  await uploader.upload(t.signal);
  assert.deepEqual([uploader.pruneProblem, await repository.count('locks')], [undefined, 0]);
  assert.equal(await requestsOf(1), ordinary);
});
