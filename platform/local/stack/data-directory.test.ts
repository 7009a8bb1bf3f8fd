import assert from 'node:assert/strict';
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeEach, test } from 'node:test';
import { Problem } from '../../../common/errors/problem.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import {
  backupPassword,
  checkPath,
  checkSpace,
  isDataDirectory,
  openDataDirectory,
  readSecrets,
} from './data-directory.ts';

let directory: string;
/** The path of the directory's secrets.json. */
let path: string;
beforeEach(() => {
  directory = temporaryDirectory('holdfast-folder-');
  path = join(directory, 'secrets.json');
});

function assertRefused(action: () => unknown, message: RegExp): void {
  assert.throws(action, (error) => error instanceof Problem && message.test(error.message));
}

test('the first start creates the data directory, with passwords that only its owner can read', () => {
  const dataDir = join(directory, 'deep', 'data');
  openDataDirectory(dataDir);
  assert.deepEqual(readdirSync(dataDir).sort(), ['holdfast.json', 'logs', 'secrets.json']);
  assert.equal(statSync(join(dataDir, 'secrets.json')).mode & 0o777, 0o600);
  assert.equal(statSync(dataDir).mode & 0o777, 0o700);
  const { mysql, redis, cookie } = readSecrets(join(dataDir, 'secrets.json'));
  const secrets = [...Object.values(mysql), ...Object.values(redis), cookie];
  assert.equal(new Set(secrets).size, 9);
  assert.ok(secrets.every((secret) => /^[\w-]{32}$/.test(secret)));
});

test('adds missing passwords to a data directory of an older release', () => {
  openDataDirectory(directory);
  const { redis_service: _, ...old } = JSON.parse(readFileSync(path, 'utf8')) as Partial<
    Record<string, string>
  >;
  writeFileSync(path, JSON.stringify(old));
  openDataDirectory(directory);
  assert.match(readSecrets(path).redis.servicePassword, /^[\w-]{32}$/);
  assert.equal(readSecrets(path).redis.password, old['redis']);
});

test('reopening an existing data directory keeps its passwords', () => {
  openDataDirectory(directory);
  const before = readFileSync(path, 'utf8');
  openDataDirectory(directory);
  assert.equal(readFileSync(path, 'utf8'), before);
});

test('resumes a first start that was interrupted after writing the passwords', () => {
  openDataDirectory(directory);
  for (const name of ['holdfast.json', 'logs']) rmSync(join(directory, name), { recursive: true });
  const before = readFileSync(path, 'utf8');
  openDataDirectory(directory);
  assert.equal(isDataDirectory(directory), true);
  assert.equal(readFileSync(path, 'utf8'), before);
});

test('rejects a data directory whose holdfast.json is malformed or declares an unsupported format version', () => {
  openDataDirectory(directory);
  for (const text of ['{"format":2}', '{"format":10}', 'half of i']) {
    writeFileSync(join(directory, 'holdfast.json'), text);
    assertRefused(
      () => openDataDirectory(directory),
      /holdfast\.json does not declare "format": 1, the data format of this holdfast/,
    );
  }
  writeFileSync(join(directory, 'holdfast.json'), '{"format":1}');
  openDataDirectory(directory);
});

test('rejects a non-empty directory that is not a data directory', () => {
  mkdirSync(join(directory, 'photos'));
  assertRefused(
    () => openDataDirectory(directory),
    /is not empty and is not a holdfast data directory\. Choose another/,
  );
  assert.equal(isDataDirectory(directory), false);
});

test('reports missing passwords instead of regenerating them', () => {
  openDataDirectory(directory);
  for (const text of ['{"redis":"x"}', 'null']) {
    writeFileSync(path, text);
    assertRefused(
      () => readSecrets(path),
      /has no password for holdfast_operator\. Restore the complete file/,
    );
  }
  rmSync(path);
  assertRefused(() => readSecrets(path), /contains the passwords of this installation/);
});

test('the backup password is generated once, and secrets.json keeps the old password when a new one is supplied', () => {
  openDataDirectory(directory);
  const before = readSecrets(path);
  const { password, isNew } = backupPassword(path);
  assert.deepEqual([isNew, password.length], [true, 32]);
  assert.deepEqual(backupPassword(path), { password, isNew: false });
  assert.deepEqual(backupPassword(path, 'given'), { password: 'given', isNew: false });
  assert.deepEqual(backupPassword(path), { password: 'given', isNew: false });
  assert.match(readFileSync(path, 'utf8'), new RegExp(`"backup until \\S+": "${password}"`));
  assert.deepEqual(readSecrets(path), before);
  assert.equal(statSync(path).mode & 0o777, 0o600);
});

test('rejects a data directory path that is a regular file, or lies below one', () => {
  const file = join(directory, 'file');
  writeFileSync(file, '');
  assertRefused(
    () => openDataDirectory(join(file, 'data')),
    /^Opening the data directory in .* failed: .*(Check the path|choose another directory)/,
  );
  assertRefused(
    () => openDataDirectory(file),
    /failed: a file exists where a directory is expected/,
  );
});

test(
  'rejects a data directory that the user has no permission to create',
  { skip: process.getuid?.() === 0 ? 'root may write everywhere' : false },
  () => {
    chmodSync(directory, 0o500);
    assertRefused(() => openDataDirectory(join(directory, 'data')), /permission denied/);
  },
);

test('rejects a disk with too little free space, and reports the required space', () => {
  assertRefused(
    () => checkSpace('/data', 120_000_000, 300_000_000),
    /^Not enough disk space for \/data: 120 MB free, 300 MB required\. .* --data\.$/,
  );
  checkSpace('/data', 300_000_000, 300_000_000);
});

test('rejects a data directory whose path is too long for the Unix sockets in it', () => {
  assertRefused(
    () => checkPath(`/${'x'.repeat(78)}`),
    /too long for the Unix sockets in it\. Use --data to choose a path of at most 78 bytes/,
  );
  checkPath(`/${'x'.repeat(77)}`);
});
