import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, test } from 'node:test';
import { manifestsOf } from '../../../charts-ts/synth.ts';
import { removeNamespace, until, viewerIn, kubectl } from '../../../charts-ts/testing/namespace.ts';
import { settingsFrom } from '../../../common/config/settings.ts';
import { runCli } from '../../../drills/harness/cli.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import type { Finding } from '../../doctor/finding.ts';

/*
 * Runs the doctor against broken installations on a real cluster. MySQL never starts in them, so
 * the tests are cheap.
 */

const namespace = `holdfast-test-${randomBytes(3).toString('hex')}`;
const BASE = {
  namespace,
  'edge.service': 'ClusterIP',
  'create.priorityClasses': false,
  'backup.enabled': false,
};

after(() => removeNamespace(namespace));

async function doctor(set: readonly string[] = [], env: Record<string, string> = {}) {
  const options = set.flatMap((one) => ['--set', one]);
  const args = ['doctor', '--target', 'kubernetes', '-n', namespace, '--json', ...options];
  const { code, stdout, stderr } = await runCli(args, env);
  assert.notEqual(stdout, '', stderr);
  const { findings, installed } = JSON.parse(stdout) as { findings: Finding[]; installed: boolean };
  const lines = findings.map(
    ({ result, check, cause, remedy }) => `${result} ${check}: ${cause} => ${remedy}`,
  );
  return { code, installed, text: lines.join('\n') };
}

const apply = (settings: object): unknown =>
  kubectl(['apply', '-f', '-'], Object.values(manifestsOf(settingsFrom([BASE, settings]))).flat());

const explains = (...patterns: readonly RegExp[]): Promise<void> =>
  waitFor(
    'the findings',
    async () => {
      const { code, installed, text } = await doctor();
      for (const pattern of patterns) assert.match(text, pattern);
      return code === 1 && installed;
    },
    180_000,
    2000,
  );

test('doctor passes on a cluster where holdfast is not installed yet, and creates no namespace', async () => {
  const { code, installed, text } = await doctor(['edge.service=ClusterIP']);
  assert.deepEqual([code, installed], [0, false], text);
  assert.equal(kubectl(['get', 'namespace', namespace, '--ignore-not-found']).out, '');
});

test('doctor reports holdfast settings that are incompatible with the Kubernetes cluster', async () => {
  const { code, text } = await doctor([
    'mysql.storage.class=absent',
    'web.resources.cpu=1000',
    'cluster.domain=example.test',
    'cluster.apiServerPorts=1',
    'scheduling.mysql.nodeSelector=disk=absent',
  ]);
  assert.equal(code, 1);
  assert.match(text, /^error storage-class: The StorageClass absent .* Set mysql\.storage\.class/m);
  assert.match(text, /^error capacity: A web pod requests 1000000m CPU .* Lower web\.resources/m);
  assert.match(text, /^error cluster-domain: .* pods use example\.test/m);
  assert.match(text, /^error api-server-port: .* Set cluster\.apiServerPorts=443/m);
  assert.match(text, /^error nodes: mysql can run on 0 .* without the label disk=absent/m);
});

test('doctor explains an image pull failure, a missing StorageClass, excessive CPU requests and a crash loop', async () => {
  apply({
    'images.holdfast': 'registry.invalid/holdfast:none',
    // Provokes a crash loop by running the nginx pods with the Redis image, which has a shell but
    // no nginx.
    'images.nginx': settingsFrom([]).images.redis,
    'mysql.storage.class': 'absent',
    'web.resources.cpu': '1000',
  });
  await explains(
    /^error pods: operator-\S+, operator-\S+ The image registry\.invalid\/holdfast:none cannot be pulled.* correct images\.holdfast/m,
    /^error claims: data-mysql-0 is Pending\..*"absent" not found/m,
    /^error pods: mysql-0, mysql-1, mysql-2: Pending: .*unbound/m,
    /^error pods: web-.* Insufficient cpu.* Lower web\.resources/m,
    /^error pods: edge-.* exited with code \d+.* Its log ends: .*nginx: not found/m,
    /^error secrets: The Secret holdfast-passwords does not exist.* The operator pod creates it/m,
    /^error operator: No operator responds.* npx holdfast --target kubernetes -n holdfast-test-\w+ logs/m,
  );
});

test('a check for which the user lacks RBAC permissions is reported as unknown instead of passed', async () => {
  const { env, grant } = viewerIn(namespace);
  const { code, text } = await doctor([], env);
  assert.equal(code, 1);
  for (const check of ['nodes', 'zones', 'capacity', 'storage-class', 'secrets', 'operator'])
    assert.match(text, new RegExp(`^unknown ${check}: .*forbidden`, 'im'));
  assert.match(text, /^warning permissions: You cannot apply .*statefulsets \(create, patch\)/m);
  assert.match(text, /^error pods: operator-/m);
  // `holdfast status` needs permission to read the Lease, but not the nodes.
  grant('get', 'leases');
  const status = await runCli(['status', '--target', 'kubernetes', '-n', namespace, '--json'], env);
  assert.deepEqual([status.code, status.stderr], [0, '']);
});

test('doctor explains why admission control rejected the pods of a StatefulSet or Deployment', async () => {
  const run = (...args: string[]): string => kubectl(['-n', namespace, ...args]).out;
  run('create', 'quota', 'none', '--hard=pods=0');
  await until('the quota', () =>
    /hard.*used/s.test(run('get', 'quota/none', '-o', 'jsonpath={.status}')),
  );
  run('delete', 'pods', '--wait=false', '-l', 'app.kubernetes.io/component in (mysql,web)');
  await explains(
    /^error workloads: mysql has 0 of 3 pods, and the API server refuses .*exceeded quota.* ResourceQuota/m,
    /^error workloads: web has 0 of 1 pods, and the API server refuses .*exceeded quota/m,
  );
});
