import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../common/paths.ts';
import { ROWS } from '../testing/release-check/rows.ts';

const read = (page: string) => readFileSync(join(ROOT, page), 'utf8');

for (const page of ['docs/guides/failover.md', 'docs/guides/web-stack.md'])
  test(`each guarantee in ${page} cites a drill that the release check runs`, () => {
    const guarantees = /^\| guarantee \|.*\n.*\n((?:\|.*\n)+)/m.exec(read(page))?.[1];
    assert.ok(guarantees);
    for (const line of guarantees.trim().split('\n')) {
      const drill = /\| `([a-z-]+)` \|/.exec(line)?.[1];
      assert.ok(
        ROWS.some(({ name }) => name.startsWith('local/') && name.endsWith(`/${drill}`)),
        line,
      );
    }
  });

// Only inline commands are checked here, because readme.integration.test.ts and
// .github/workflows/kind.yml run the README's shell blocks.
test("the README's only inline command is the one that runs the tests", () => {
  assert.deepEqual(read('README.md').match(/(?<=`)(?:npx|npm|node|holdfast) [^`]+/g), ['npm test']);
});
