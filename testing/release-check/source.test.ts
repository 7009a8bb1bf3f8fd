import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { test } from 'node:test';
import { temporaryDirectory } from '../harness/directory.ts';
import { readSource } from './source.ts';

for (const [change, expected] of [
  ['echo 2 >a.ts', 'other source'],
  ['echo 1 >untracked.ts', 'other source'],
  ['rm a.ts', 'other source'],
  ['git mv a.ts b.ts', 'other source'],
  ['chmod +x a.ts', 'other source'],
  ['echo 2 >a.ts && echo 1 >a.ts', 'edited'],
  ['mkdir docs && touch docs/a.json README.md durations.tsv', 'unchanged'],
  ['touch ignored', 'unchanged'],
  ['git add .', 'unchanged'],
] as const) {
  test(`after "${change}", a checkout counts as: ${expected}`, () => {
    const cwd = temporaryDirectory('holdfast-source-');
    execSync('echo ignored >.gitignore && echo 1 >a.ts && touch -t 202001010000 a.ts', { cwd });
    execSync('git init -q && git add a.ts', { cwd });
    const before = readSource(cwd);
    execSync(change, { cwd });
    const { id, stamp } = readSource(cwd);
    assert.equal(id !== before.id, expected === 'other source');
    assert.equal(stamp === before.stamp, expected === 'unchanged');
  });
}
