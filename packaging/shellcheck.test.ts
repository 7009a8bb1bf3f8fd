import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { test } from 'node:test';
import { ROOT } from '../common/paths.ts';

// Skip the test if shellcheck is not installed. CI never skips it, because .ci/run requires
// shellcheck.
const isMissing = spawnSync('shellcheck', ['--version']).error !== undefined;

test('shell scripts pass shellcheck', { skip: isMissing && 'shellcheck is not installed' }, () => {
  const scripts = globSync('!(node_modules|lib)/**/*.sh', { cwd: ROOT });
  assert.ok(scripts.includes('common/servers/mysql/files.sh'));
  for (const args of [
    scripts,
    ['--norc', '--external-sources', '--check-sourced', '.ci/run', '.ci/kind'],
  ]) {
    const { status, stdout, stderr } = spawnSync('shellcheck', ['--format=gcc', ...args], {
      cwd: ROOT,
      encoding: 'utf8',
    });
    assert.equal(status, 0, stdout + stderr);
  }
});
