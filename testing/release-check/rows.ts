import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../../common/paths.ts';
import { stackKeyOf } from '../../drills/stages.ts';
import { OLDER, OLDER_CHART, PREVIOUS, type EarlierRelease } from '../releases/on-cluster.ts';
import { needsIdleMachine, suiteOf, testFiles } from '../tiers.ts';
import { DRILLS, localScenarioOf } from './drills/selection.ts';
import { levelOfFile, type Level } from './levels.ts';

export const PLACES = ['local', 'cluster', 'zones'] as const;
export type Place = (typeof PLACES)[number];

export interface Row {
  /**
   * The check's name. Its prefix says where it runs: `local/`, `cluster/` (Kubernetes), or `zones/`
   * (six nodes in three zones).
   */
  readonly name: string;
  /** A test file or a program. */
  readonly file: string;
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly level: Level;
  /** The row uses the Kubernetes cluster, depends on timing or saturates the CPU. */
  readonly isAlone: boolean;
  /** Rows with the same value share a stack. Each is the test of `file` that has the row's name. */
  readonly stack?: string;
  /** Leaves the other tests of the file to `.ci/run`. */
  readonly onlySlowTests?: boolean;
}

export const placeOf = ({ name }: Row): Place => name.split('/')[0] as Place;

const ALONE =
  /cpu-shortage|saturated|replica-lagging|overload|fleet|testing\/bench|dashboard\/shards/;

const DRILL_ROWS: readonly Row[] = DRILLS.map((variant) => {
  const { name, level, place, kind, drill } = variant;
  if (place === 'cluster') {
    const file = 'testing/release-check/drills/kubernetes.cluster.test.ts';
    const stack = drill.startsWith('virtual-ip-') ? 'cluster, virtual IP' : 'cluster';
    return { name, level, file, stack, isAlone: true };
  }
  const file = 'testing/release-check/drills/local.integration.test.ts';
  const stack = `${kind}, ${stackKeyOf(localScenarioOf(variant))}`;
  return { name, level, file, stack, isAlone: kind !== 'drill' || ALONE.test(drill) };
});

/** .ci/namespaces provides the release that a row's name ends with. */
const upgradeRow = (kind: string, test: string, { version }: EarlierRelease): Row => ({
  name: `cluster/upgrade/${kind}-from-${version}`,
  file: `testing/releases/${test}.cluster.test.ts`,
  level: 1,
  isAlone: true,
  env: { HOLDFAST_RELEASE: version },
});

/** A fixed number of rounds injects the same faults on a machine of any speed. */
const CHAOS: readonly Row[] = Object.entries({
  api: ['--seed=1'],
  sql: ['--seed=2', '--sql-only'],
  production: ['--seed=3', '--sql-only', '--production'],
}).map(([name, options]) => ({
  name: `local/chaos/${name}`,
  file: 'cli/main.ts',
  args: ['chaos', '--rounds=21', ...options],
  level: 1,
  // The others need both cores, for the web stack or for 1,000 connections.
  isAlone: name !== 'sql',
}));

const NAMED: readonly Row[] = [
  ...DRILL_ROWS,
  ...CHAOS,
  { name: 'local/frameworks', file: 'testing/compatibility/main.ts', level: 2, isAlone: true },
  upgradeRow('manifests', 'rolling-upgrade', PREVIOUS),
  ...[PREVIOUS, OLDER_CHART].map((from) => upgradeRow('helm', 'helm-upgrade', from)),
  ...OLDER.map((from) => upgradeRow('volumes', 'kubernetes-volumes', from)),
  {
    name: 'zones/drill/zone-kill',
    file: 'testing/kubernetes/zones.cluster.test.ts',
    level: 2,
    isAlone: true,
  },
];

const sourceOf = (file: string): string => readFileSync(join(ROOT, file), 'utf8');

/** Whether a file uses `slowTest`, directly or in a module that it imports. */
function hasSlowTests(file: string): boolean {
  const imports = sourceOf(file).matchAll(/^(?:import|\} from|await import)[^'\n]*'(\.\S+\.ts)'/gm);
  const modules = [file, ...imports.map(([, path = '']) => join(dirname(file), path))];
  return modules.some((one) => /^import \{[^}]*\bslowTest\b/m.test(sourceOf(one)));
}

const isLeftOutOfCi = (file: string): boolean => ['extended', 'release'].includes(suiteOf(file));

function rowOf(file: string): Row {
  const place = file.endsWith('.cluster.test.ts') ? 'cluster' : 'local';
  const isWhole = isLeftOutOfCi(file);
  return {
    name: `${place}/${file.replace(/(\.integration|\.cluster)?\.test\.ts$/, '')}`,
    file,
    level: levelOfFile(file),
    isAlone: place === 'cluster' || ALONE.test(file) || (isWhole && needsIdleMachine(file)),
    onlySlowTests: !isWhole,
  };
}

export const ROWS: readonly Row[] = [
  ...NAMED,
  ...testFiles()
    .filter((file) => !NAMED.some((row) => row.file === file))
    .filter((file) => isLeftOutOfCi(file) || hasSlowTests(file))
    .map(rowOf),
];
