import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, matchesGlob } from 'node:path';
import { test, type TestContext, type TestOptions } from 'node:test';
import { ROOT } from '../common/paths.ts';

/** The command that runs each test suite. Every test file belongs to exactly one suite. */
export const COMMANDS = {
  unit: 'npm test',
  property: 'npm test',
  essential: 'npm test',
  integration: '.ci/run or npm run test:integration',
  extended: 'npm run test:extended',
  cluster: '.ci/run or npm run test:cluster',
  release: 'npm run release-check',
} as const;
export type Suite = keyof typeof COMMANDS;

/** The integration tests of `npm test`. They need neither root nor an installed program. */
export const ESSENTIAL_FILES: readonly string[] = [
  'data/backup/restore/restore.integration.test.ts',
  'gateway/testing/gateway.integration.test.ts',
  'operator/testing/failover.integration.test.ts',
  'testing/oracle/oracle.integration.test.ts',
  'service/testing/writes.integration.test.ts',
];

/**
 * Patterns of the integration test files that do not fit into the hour of `.ci/run` on a slow
 * machine. `npm run test:changed` and the release check run them.
 */
const EXTENDED_FILES: readonly string[] = [
  'charts-ts/monitoring/rules.*',
  'cli/{database/account,database/password-policies,migrate/guide,readme,restore/in-place}.*',
  'common/servers/{mysql/members,nginx/cache,nginx/nginx}.*',
  'dashboard/{dashboard,layout}.*',
  'data/{backup/full/verification,import/client,import/import,reader/reader}.*',
  'data/{migrate/copy/copy,migrate/ddl/ddl,migrate/recopy/recopy,table-restore/dump}.*',
  'drills/main.*',
  'gateway/testing/{fleet,keyless,maintenance}.*',
  'operator/{diagnose/status,scheduler/events,testing/healing,testing/slow,testing/takeover}.*',
  'packaging/install.*',
  'platform/local/{history/history,mysql/repair,reload,stack}.*',
  'service/{shards/shards,testing/reads,testing/your-own-resource}.*',
  'testing/{partial/virtual-ip,releases/manifests,stack/scale}.*',
];

/** Patterns of the test files that only the release check loads, besides those with only `slowTest`. */
const RELEASE_FILES: readonly string[] = [
  '**/*.mutants.test.ts',
  'data/{backup,import}/kubernetes.*',
  'charts-ts/testing/damaged-member.*',
  'dashboard/{recording,scaling,shards,virtual-ip}.*',
  'operator/testing/{overload,reseed}.*',
  'platform/kubernetes/data/databases.*',
  'platform/kubernetes/doctor/*',
  'testing/{bench,conformance}/**',
  'testing/{alerts,compatibility,migration,release-check,suites,upgrade,workloads}/**',
  'testing/helm/lifecycle.*',
  'testing/partial/{matrix,network,split-brain}.*',
  'testing/releases/migration.*',
  'testing/rewind/load.*',
  'testing/shards/operating.*',
];

/**
 * Patterns of the test files that run alone. They check a deadline of the product that a busy
 * machine misses, or their installation fills the Kubernetes cluster.
 */
const IDLE_MACHINE_FILES: readonly string[] = [
  'dashboard/dashboard.integration.*',
  'common/servers/nginx/{cache,nginx}.integration.*',
  'service/testing/{failover,reads}.*',
  'testing/**/*.cluster.*',
];

/**
 * Patterns of the test files that keep more than one CPU busy. They also run alone: beside other
 * files they would take twice as long and approach their timeouts, without shortening the run.
 */
const MULTI_CORE_FILES: readonly string[] = [
  'data/backup/restore/restore.integration.*',
  'cli/readme.integration.*',
  'testing/sites/*',
  'testing/simulation/*.property.*',
];

/** Patterns of test files by what they protect, most important first. All others come last. */
const RANKS: readonly (readonly string[])[] = [
  // Acknowledged writes and stored data.
  [
    '{data,operator}/**',
    '{testing/releases,testing/simulation,common/servers/sync-proxy,testing/rewind}/**',
  ],
  // The results that an application sees.
  ['{gateway,common/mysql-client,service}/**', '{drills/sql,testing/oracle}/**'],
];

const matches = (file: string, patterns: readonly string[]): boolean =>
  patterns.some((pattern) => matchesGlob(file, pattern));

/** Files with a lower rank run first. */
export const rankOf = (file: string): number =>
  [...RANKS, ['**']].findIndex((patterns) => matches(file, patterns));

export const startsServers = (file: string): boolean =>
  /\.(integration|cluster|mutants)\.test\.ts$/.test(file);

export const needsIdleMachine = (file: string): boolean =>
  matches(file, [...IDLE_MACHINE_FILES, ...MULTI_CORE_FILES]);

const sourceOf = (file: string): string =>
  existsSync(join(ROOT, file)) ? readFileSync(join(ROOT, file), 'utf8') : '';

/** Whether a file uses `slowTest`, and neither it nor a module that it imports declares other tests. */
function hasOnlySlowTests(file: string): boolean {
  const source = sourceOf(file);
  const imports = [...source.matchAll(/'(\.\S+\.ts)'/g)]
    .map(([, path = '']) => join(dirname(file), path))
    .filter((path) => path !== 'testing/tiers.ts');
  const declaresTests = (path: string): boolean =>
    /^import [^;']*(?:\*|\b(?:test|it)\b)[^;']*'node:test'/m.test(sourceOf(path));
  return source.includes('slowTest(') && ![file, ...imports].some(declaresTests);
}

export const testFiles = (): readonly string[] =>
  globSync('!(node_modules|lib)/**/*.test.ts', { cwd: ROOT }).sort();

export function suiteOf(file: string): Suite {
  if (ESSENTIAL_FILES.includes(file)) return 'essential';
  if (file.endsWith('.property.test.ts')) return 'property';
  if (!startsServers(file)) return 'unit';
  if (matches(file, RELEASE_FILES) || hasOnlySlowTests(file)) return 'release';
  if (file.endsWith('.cluster.test.ts')) return 'cluster';
  return matches(file, EXTENDED_FILES) ? 'extended' : 'integration';
}

/** Node's options for the tests that start servers. */
export const serverTestOptions = (isOnCluster: boolean): readonly string[] => [
  '--require=./testing/runner/whole-reports.cjs',
  '--test-force-exit',
  `--test-timeout=${isOnCluster ? 1_200_000 : 180_000}`,
];

/** With HOLDFAST_TIER=slow, these options of Node select only the slow tests of a file. */
export const slowTestOptions: readonly string[] = ['--test-only'];

/** Declares a test that the suites skip. The release check and `node --test FILE` run it. */
export function slowTest(
  name: string,
  options: TestOptions,
  run: (t: TestContext) => Promise<void>,
): void {
  const tier = process.env['HOLDFAST_TIER'];
  if (tier === 'quick') void test(name, { skip: `slow: ${COMMANDS.release}` }, run);
  else void test(name, tier === 'slow' ? { ...options, only: true } : options, run);
}
