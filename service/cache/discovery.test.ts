import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitFor } from '../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { addressOf, followAddresses } from './discovery.ts';

test('picks up a Redis address file that is created after startup, and keeps the last addresses while the file is invalid', async (t) => {
  const directory = temporaryDirectory('holdfast-discovery-');
  const file = join(directory, 'servers');
  const lists: string[] = [];
  const log = { info: () => undefined, warn: t.mock.fn() };
  followAddresses({ initial: [{ host: 'a', port: 1 }], file }, log, (endpoints) =>
    lists.push(endpoints.map(addressOf).join()),
  );
  assert.deepEqual(lists, ['a:1']);

  writeFileSync(file, '\uFEFFa:1, b:2\r\nc:3\r\n');
  await waitFor('the new list', async () => lists.length > 1);
  const warnings = log.warn.mock.callCount();
  writeFileSync(file, 'no port');
  await waitFor('a warning', async () => log.warn.mock.callCount() > warnings);
  assert.deepEqual(lists, ['a:1', 'a:1,b:2,c:3']);
});
