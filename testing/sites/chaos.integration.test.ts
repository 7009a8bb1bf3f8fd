import assert from 'node:assert/strict';
import { startCli } from '../../drills/harness/cli.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { slowTest } from '../tiers.ts';

slowTest('chaos passes with two sites and a reader', { timeout: 900_000 }, async (t) => {
  const out = temporaryDirectory('holdfast-chaos-');
  const { child, ended } = startCli(['chaos', '--sites', '--seed=1', '--rounds=3', '--out', out]);
  t.after(() => child.kill('SIGTERM'));
  const { code, stderr } = await ended;
  assert.equal(code, 0, stderr);
  assert.match(stderr, /^round 1, east is writable, site switch, then link cut .*: passed$/m);
  assert.match(stderr, /^round 2, west is writable, kill east\/reader-0: passed$/m);
  assert.match(stderr, /^The tables are identical on .*east\/reader-0.*west\/mysql-2\.$/m);
  assert.match(stderr, /^The standby site \(mysql-\d\) has the same rows\.$/m);
});
