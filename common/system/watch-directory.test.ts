import { mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitFor } from '../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { watchDirectory } from './watch-directory.ts';

/** Less than the interval of the checks without a reported change. */
const REPORTED_MS = 8000;

test('reports the update of a Kubernetes volume, also in a directory that was recreated', async () => {
  const directory = join(temporaryDirectory('holdfast-watch-'), 'volume');
  const publish = (version: string): void => {
    mkdirSync(join(directory, `..${version}`), { recursive: true });
    writeFileSync(join(directory, `..${version}`, 'list'), version);
    symlinkSync(`..${version}`, join(directory, '..new'));
    renameSync(join(directory, '..new'), join(directory, '..data'));
  };
  let seen = '';
  publish('1');
  watchDirectory(
    directory,
    () => (seen = readFileSync(join(directory, '..data', 'list'), 'utf8')),
    'list',
  );
  publish('2');
  await waitFor('the update', () => seen === '2', REPORTED_MS);
  rmSync(directory, { recursive: true });
  publish('3');
  await waitFor('the new directory', () => seen === '3', REPORTED_MS);
  publish('4');
  await waitFor('an update of the new directory', () => seen === '4', REPORTED_MS);
});
