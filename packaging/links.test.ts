import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { test } from 'node:test';
import { ROOT } from '../common/paths.ts';
import { brokenLinks, brokenLinksIn } from './testing/links.ts';

test('the Markdown link checker reports links to missing files and headings', () => {
  const markdown = `# The \`my.cnf\` file
[a](#the-mycnf-file) [b](#nothing) [c](LICENSE) ![d](missing.png) [e](CHANGELOG.md#nothing)
\`[f](code.md)\` [g](https://example.com/#x)`;
  assert.deepEqual(brokenLinks(ROOT, 'README.md', markdown), [
    '#nothing',
    'missing.png',
    'CHANGELOG.md#nothing',
  ]);
});

test('every local link in a Markdown file points to an existing file or heading', () => {
  const files = globSync('{*.md,.github/**/*.md,!(node_modules|lib)/**/*.md}', { cwd: ROOT });
  assert.ok(files.includes('docs/guides/install.md'));
  assert.deepEqual(brokenLinksIn(ROOT, files), []);
});
