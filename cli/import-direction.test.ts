import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

const ROOT = join(import.meta.dirname, '..');

/** The layers, lowest first. A file may import from its own directory and from earlier ones. */
const LAYERS = [
  'common',
  'config',
  'mysql-client',
  'servers',
  'service',
  'gateway',
  'operator',
  'backup',
  'import',
  'migrate',
  'maintenance',
  'charts-ts',
  'platform',
  'dashboard',
  'proof',
  'cli',
];

const isTestCode = (file: string) => /\.test\.ts$|\/testing[/.]/.test(file);
/** Matches the alias entry points that exist only because the manifests of 0.3.0 start them. */
const isReleasedPath = (file: string) =>
  /^operator\/.*\/(?:databases|shards)-process\.ts$/.test(file);
const layerOf = (file: string) => LAYERS.indexOf(file.split('/')[0] ?? '');

const adapterOf = (file: string) => /^platform\/(local|kubernetes)\//.exec(file)?.[1];
/** Within platform/, an adapter (local/ or kubernetes/) may be imported only by its own files. */
const entersAdapter = (file: string, target: string) =>
  file.startsWith('platform/') && ![undefined, adapterOf(file)].includes(adapterOf(target));

/** Static, side-effect and dynamic imports, require() calls, and the URLs of workers. */
const SPECIFIER = /\b(?:from|import|import\s*\(|require\s*\(|new URL\s*\()\s*['"`](\.[^'"`]+)/g;

const upwardImports = (file: string, source: string) =>
  [...source.matchAll(SPECIFIER)]
    .map(([, path = '']) => join(dirname(file), path))
    .filter((target) => layerOf(target) > layerOf(file) || entersAdapter(file, target));

for (const statement of [
  "import { a } from '../proof/a.ts';",
  "import '../proof/a.ts';",
  "export * from '../proof/a.ts';",
  "await import(\n  '../proof/a.ts'\n);",
  "new Worker(new URL('../proof/a.ts', import.meta.url));",
]) {
  test(`detects the upward import in ${JSON.stringify(statement)}`, () => {
    assert.deepEqual(upwardImports('dashboard/b.ts', statement), ['proof/a.ts']);
  });
}

test('detects an import from one platform adapter into the other', () => {
  const source = "import '../local/a.ts'; import './b.ts'; import '../status/c.ts';";
  assert.deepEqual(upwardImports('platform/kubernetes/d.ts', source), ['platform/local/a.ts']);
});

test('no directory imports from a higher layer', () => {
  const files = globSync(`{${LAYERS.join(',')}}/**/*.{ts,cjs}`, { cwd: ROOT }).filter(
    (file) => !isTestCode(file) && !isReleasedPath(file),
  );
  assert.ok(files.length > 300, 'the files are found');
  const violations = files.flatMap((file) =>
    upwardImports(file, readFileSync(join(ROOT, file), 'utf8')).map(
      (target) => `${file} imports ${target}`,
    ),
  );
  assert.deepEqual(violations, []);
});
