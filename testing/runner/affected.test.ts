import assert from 'node:assert/strict';
import { test } from 'node:test';
import { affectedBy } from './affected.ts';

const ESSENTIAL = 'operator/testing/failover.integration.test.ts';
const SOURCES = new Map(
  Object.entries({
    'common/text/a.ts': '',
    'charts-ts/b.ts': "import { a } from '../common/text/a.ts'; read(join(directory, 'b.sql'));",
    'charts-ts/b.test.ts': "import { b } from './b.ts';",
    'charts-ts/c.integration.test.ts': '',
    'cli/d.ts': "spawn(programPath('charts-ts/b.ts'));",
    'cli/d.test.ts': "await import('./d.ts');",
    'gateway/e.test.ts': "import type { B } from '../charts-ts/b.ts';",
    [ESSENTIAL]: "import '../../cli/d.ts';",
  }),
);
const OF_BACKUP = {
  near: ['charts-ts/b.test.ts', 'charts-ts/c.integration.test.ts', 'cli/d.test.ts'],
  far: [ESSENTIAL],
};

for (const [what, changed, expected] of [
  ['a module selects its directory, its importers and its starters', 'charts-ts/b.ts', OF_BACKUP],
  ['a data file selects the tests of its reader', 'charts-ts/sql/b.sql', OF_BACKUP],
  ['a test selects only itself', 'charts-ts/b.test.ts', { near: ['charts-ts/b.test.ts'], far: [] }],
  ['a deleted test selects nothing', 'charts-ts/gone.test.ts', { near: [], far: [] }],
  [
    'a module without integration tests selects the essential ones',
    'common/text/a.ts',
    { near: ['charts-ts/b.test.ts', 'cli/d.test.ts', ESSENTIAL], far: [] },
  ],
  [
    'the dependencies affects every test',
    'package-lock.json',
    {
      near: ['charts-ts/b.test.ts', 'cli/d.test.ts', 'gateway/e.test.ts', ESSENTIAL],
      far: ['charts-ts/c.integration.test.ts'],
    },
  ],
] as const)
  test(`a change to ${what}`, () => assert.deepEqual(affectedBy([changed], SOURCES), expected));

test('any change selects the unit tests that list files', () => {
  const sources = new Map([['packaging/a.test.ts', "globSync('**/*.md')"]]);
  assert.deepEqual(affectedBy(['docs/b.md'], sources).near, ['packaging/a.test.ts']);
  assert.deepEqual(affectedBy([], sources).near, []);
});
