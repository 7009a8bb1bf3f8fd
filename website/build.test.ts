import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryDirectory } from '../harness/directory.ts';
import { buildSite } from './build.ts';

// The build fails if the operator's logic imports a module that only Node.js has.
test('the site builds, and is at most 165 kB when gzipped', async (context) => {
  const sizes = await buildSite(temporaryDirectory('holdfast-site-'));
  const bytes = [...sizes.values()].reduce((sum, one) => sum + one, 0);
  context.diagnostic(`${bytes} bytes: ${[...sizes].map((one) => one.join(' ')).join(', ')}`);
  assert.ok(bytes <= 165_000);
});
