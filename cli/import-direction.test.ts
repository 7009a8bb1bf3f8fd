import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

const ROOT = join(import.meta.dirname, '..');

/** The layers, lowest first. A file may import from its own directory and from earlier ones. */
const LAYERS = [
  'common',
  'common/config',
  'common/mysql-client',
  'common/servers',
  'service',
  'gateway',
  'operator',
  'data/backup',
  'data/import',
  'data/migrate',
  'data/table-restore',
  'data/reader',
  'platform/maintenance',
  'charts-ts',
  'platform',
  'dashboard',
  'drills',
  'packaging',
  'cli',
];

/**
 * The directories that must not import from each other. They share code only through lower layers,
 * and higher layers may import them.
 */
const PROGRAMS = new Set([
  'service',
  'gateway',
  'operator',
  'data/backup',
  'data/import',
  'data/migrate',
]);

const isTestCode = (file: string) =>
  /\.test\.ts$|(?:^|\/)(?:testing(?:$|[/.])|fixtures\.ts$)/.test(file);
/** The innermost layer that contains a file. */
const directoryOf = (file: string) =>
  LAYERS.filter((layer) => file.startsWith(`${layer}/`)).sort((a, b) => b.length - a.length)[0] ??
  '';
/** run.ts starts the containers' programs, so it is in the layer of the highest of them. */
const layerOf = (file: string) => LAYERS.indexOf(file === 'run.ts' ? 'cli' : directoryOf(file));

const adapterOf = (file: string) => /^platform\/(local|kubernetes)\//.exec(file)?.[1];
/** Within platform/, an adapter (local/ or kubernetes/) may be imported only by its own files. */
const entersAdapter = (file: string, target: string) =>
  file.startsWith('platform/') && ![undefined, adapterOf(file)].includes(adapterOf(target));

/** Static, side-effect and dynamic imports, require() calls, and the URLs of workers. */
const SPECIFIER = /\b(?:from|import|import\s*\(|require\s*\(|new URL\s*\()\s*['"`](\.[^'"`]+)/g;

const importsOf = (file: string, source: string) =>
  [...source.matchAll(SPECIFIER)].map(([, path = '']) => join(dirname(file), path));

const upwardImports = (file: string, source: string) =>
  importsOf(file, source).filter(
    (target) => layerOf(target) > layerOf(file) || entersAdapter(file, target),
  );

const isInProgram = (file: string) => PROGRAMS.has(directoryOf(file));
const otherProgramImports = (file: string, source: string) =>
  importsOf(file, source).filter(
    (target) =>
      isInProgram(file) && isInProgram(target) && directoryOf(target) !== directoryOf(file),
  );

const testCodeImports = (file: string, source: string) =>
  importsOf(file, source).filter(isTestCode);

/** Applies a detector to every source file that is not test code. */
function violationsOf(detect: (file: string, source: string) => readonly string[]) {
  const directories = new Set(LAYERS.map((layer) => layer.split('/')[0]));
  const patterns = ['run.ts', `{${[...directories].join(',')}}/**/*.{ts,cjs}`];
  const files = globSync(patterns, { cwd: ROOT }).filter((file) => !isTestCode(file));
  assert.ok(files.length > 300, 'the files are found');
  return files.flatMap((file) =>
    detect(file, readFileSync(join(ROOT, file), 'utf8')).map(
      (target) => `${file} imports ${target}`,
    ),
  );
}

for (const statement of [
  "import { a } from '../drills/a.ts';",
  "import '../drills/a.ts';",
  "export * from '../drills/a.ts';",
  "await import(\n  '../drills/a.ts'\n);",
  "new Worker(new URL('../drills/a.ts', import.meta.url));",
]) {
  test(`detects an import from a higher layer in ${JSON.stringify(statement)}`, () => {
    assert.deepEqual(upwardImports('dashboard/b.ts', statement), ['drills/a.ts']);
  });
}

test('detects an import from one platform adapter into the other', () => {
  const source = "import '../local/a.ts'; import './b.ts'; import '../status/c.ts';";
  assert.deepEqual(upwardImports('platform/kubernetes/d.ts', source), ['platform/local/a.ts']);
});

test('detects an import from one program into another, even of a type', () => {
  const source =
    "import type { A } from '../../gateway/a.ts'; import './b.ts'; import '../../common/c.ts';";
  assert.deepEqual(otherProgramImports('data/migrate/d.ts', source), ['gateway/a.ts']);
  assert.deepEqual(otherProgramImports('platform/maintenance/d.ts', source), []);
});

for (const target of [
  'testing/a.ts',
  'operator/testing/a.ts',
  'operator/testing.ts',
  'operator/fixtures.ts',
  'operator/a.test.ts',
]) {
  test(`detects an import of the test code in ${target}`, () => {
    const source = `import '../${target}'; import './load-testing.ts';`;
    assert.deepEqual(testCodeImports('drills/b.ts', source), [target]);
  });
}

test('no directory imports from a higher layer', () => {
  assert.deepEqual(violationsOf(upwardImports), []);
});

test('the programs (service, gateway, operator, backup, import and migrate) do not import code from each other', () => {
  assert.deepEqual(violationsOf(otherProgramImports), []);
});

test('only test code imports test code', () => {
  assert.deepEqual(violationsOf(testCodeImports), []);
});
