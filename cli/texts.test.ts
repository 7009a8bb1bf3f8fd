import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import packageJson from '../package.json' with { type: 'json' };
import { createProgram } from './program.ts';

const ROOT = join(import.meta.dirname, '..');
const TEXTS = globSync(
  '{{README,CONTRIBUTING}.md,.github/**/*.{md,yml,yaml},!(node_modules|lib|dist|drill-reports)/**/*.{ts,md}}',
  { cwd: ROOT },
);

/** Returns every match of the pattern's first group in the docs and sources, with its file. */
const found = (pattern: RegExp): readonly (readonly [file: string, word: string])[] =>
  TEXTS.flatMap((file) =>
    [...readFileSync(join(ROOT, file), 'utf8').matchAll(pattern)].map(
      ([, word = '']) => [file, word] as const,
    ),
  );

test('every command and npm script mentioned in the docs or sources exists', () => {
  const commands = new Set(createProgram().commands.map((one) => one.name()));
  const named = found(/(?:npx|kubectl) holdfast (?:--\w+ \w+ )?([a-z][a-z-]*)/g);
  assert.ok(named.length > 30);
  assert.deepEqual(
    named.filter(([, word]) => !commands.has(word)),
    [],
  );
  assert.deepEqual(
    found(/npm run ([a-z][a-z:-]+)/g).filter(
      ([, word]) => !Object.hasOwn(packageJson.scripts, word),
    ),
    [],
  );
});

test('every file mentioned in the docs exists', () => {
  const all = globSync('!(node_modules|lib|dist|drill-reports|site)/**/*', { cwd: ROOT });
  // These files do not exist: a guide tells the reader to create them.
  const toBeMade = /^service\/booking\//;
  const names = new Set(all.flatMap((file) => [file, basename(file)]));
  const isThere = (name: string): boolean =>
    name.includes('/')
      ? existsSync(join(ROOT, name)) || all.some((file) => file.endsWith(`/${name}`))
      : names.has(name);
  const named = found(/(?:`|--test )([\w./-]+\.(?:ts|sh|sql|cjs))\b/g).filter(([file]) =>
    file.endsWith('.md'),
  );
  assert.ok(named.length > 100);
  assert.deepEqual(
    named.filter(([, name]) => !toBeMade.test(name) && !isThere(name)),
    [],
  );
});
