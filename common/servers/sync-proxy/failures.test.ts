import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { SyncFailures } from './failures.ts';

const directory = mkdtempSync(join(tmpdir(), 'holdfast-failures-'));
const stateFile = join(directory, 'state.json');
after(() => rmSync(directory, { recursive: true }));

test('a state file that a power loss has emptied records no failure', () => {
  for (const content of ['', '\0\0\0']) {
    writeFileSync(stateFile, content);
    assert.equal(new SyncFailures(stateFile).current(), null);
  }
});

test('refuses a damaged state file', () => {
  for (const content of ['damaged', '[["relay.1",', '{}']) {
    writeFileSync(stateFile, content);
    assert.throws(() => new SyncFailures(stateFile), /^Error: Cannot read the failed syncs in /);
  }
});
