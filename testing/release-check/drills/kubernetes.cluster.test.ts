import assert from 'node:assert/strict';
import { after, type TestContext } from 'node:test';
import { Kubectl } from '../../../drills/kubernetes/kubectl.ts';
import { CLUSTER_SCENARIOS } from '../../../drills/kubernetes/scenarios.ts';
import { verdictsOf, type Outcome } from '../../../drills/results.ts';
import {
  drill,
  drillOutput,
  missingCommands,
  NAMESPACE,
  VIRTUAL_IP,
} from '../../kubernetes/fixtures/drill.ts';
import { Installation } from '../../kubernetes/fixtures/installation.ts';
import { slowTest } from '../../tiers.ts';
import { benchmark } from './benchmark.ts';
import { DRILLS, scenarioOf, type Variant } from './selection.ts';

/* One test for each drill row on Kubernetes, with its name as the title. */

const OPTIONS = { timeout: 1_800_000 };

let installation: Installation | undefined;
/**
 * Set while the next drill may reuse the current installation. Undefined after a failed drill,
 * which forces a reinstall.
 */
let reusable: { readonly hasVirtualIp: boolean } | undefined;

after(() => installation?.remove(), OPTIONS);

async function reinstall(hasVirtualIp: boolean): Promise<void> {
  await installation?.remove();
  installation = new Installation(NAMESPACE, hasVirtualIp ? VIRTUAL_IP.settings : []);
  await installation.install();
  if (hasVirtualIp) await installation.firstWrite(VIRTUAL_IP.url);
}

async function addEdgeNode(t: TestContext): Promise<void> {
  const kubectl = new Kubectl(NAMESPACE);
  const others = '--selector=!holdfast/edge,!node-role.kubernetes.io/control-plane';
  const [node = ''] = (await kubectl.run(['get', 'nodes', others, '-o', 'name'])).split('\n');
  await kubectl.run(['label', node, 'holdfast/edge=yes']);
  t.after(() => kubectl.run(['label', node, 'holdfast/edge-']));
}

async function writeGapOf(t: TestContext, name: string): Promise<number> {
  const report = JSON.parse(await drillOutput(t, [name, '--json'])) as { outcomes: Outcome[] };
  const [verdict = assert.fail(`${name} has no verdict`)] = verdictsOf(report.outcomes);
  return verdict.figures.longestWriteGapMs;
}

const runBenchmark = (t: TestContext, row: Variant): Promise<string> =>
  benchmark({
    // Kubernetes takes most of a minute to notice each failed node.
    runs: 1,
    limitMs: scenarioOf(row, CLUSTER_SCENARIOS).bounds.longestWriteGapMs,
    // The reduced load of these tests has pauses of its own.
    maxBaselineMs: 2000,
    baseline: () => writeGapOf(t, 'no-fault'),
    fault: () => writeGapOf(t, row.drill),
  });

for (const row of DRILLS.filter(({ place }) => place === 'cluster')) {
  const name = row.drill;
  const hasVirtualIp = name.startsWith('virtual-ip-');
  const skip = (hasVirtualIp && VIRTUAL_IP.skip) || missingCommands(name);
  slowTest(row.name, { ...OPTIONS, skip }, async (t) => {
    const fits = reusable?.hasVirtualIp === hasVirtualIp;
    reusable = undefined;
    if (!fits) await reinstall(hasVirtualIp);
    if (name === 'scale-edge') await addEdgeNode(t);
    // Use the full load, so that requests are in flight whenever the virtual IP moves.
    const options = hasVirtualIp ? { url: VIRTUAL_IP.url, slowdown: 1 } : {};
    if (row.kind === 'benchmark') t.diagnostic(await runBenchmark(t, row));
    else await drill(t, name, options);
    reusable = { hasVirtualIp };
  });
}
