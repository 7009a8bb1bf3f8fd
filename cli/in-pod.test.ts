import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { forPlugin } from '../common/errors/hints.ts';

const inPod = (...args) =>
  spawnSync(process.execPath, [join(import.meta.dirname, 'in-pod.ts'), ...args], {
    encoding: 'utf8',
    env: { ...process.env, POD_NAMESPACE: 'shop-db', KUBECONFIG: '/dev/null' },
  });

test("the image's help lists only the commands that work in a pod", () => {
  const { stdout } = inPod('--help');
  assert.match(stdout, /, upgrade-mysql$/m);
  assert.match(stdout, /default: "shop-db"/);
  assert.doesNotMatch(stdout, /(?: {2}|, )(drill|start|--target)\b/);
  assert.match(inPod('backup', '--help').stdout, /^ {2}list /m);
});

test('the image acts on Kubernetes without --target', () => {
  for (const args of [['events'], ['restore', 'table', 'shop.orders', '--at', 'now']])
    assert.match(inPod(...args).stderr, /^No Kubernetes cluster is configured/);
});

test('the image refuses what cannot work in a pod, and names the alternative', () => {
  for (const [args, message] of [
    [['restore'], /^A restore of everything is not available .* restore\.repository/],
    [['drill', 'all'], /^holdfast drill is not available .* npm package/],
    [['status', '--target', 'local'], /^--target local is not available/],
  ]) {
    const { status, stderr } = inPod(...args);
    assert.match(stderr, message);
    assert.equal(status, 2);
  }
});

test('suggested commands use the plugin, and name one namespace', () => {
  for (const [text, expected] of [
    [
      'Check npx holdfast --target kubernetes status, then npx holdfast logs backup.',
      'Check kubectl holdfast -n db status, then kubectl holdfast -n db logs backup.',
    ],
    ['npx holdfast --target kubernetes -n other pause', 'kubectl holdfast -n other pause'],
    [
      'npx holdfast kill mysql-0 7 --shard 1 --target kubernetes -n other\nnpx holdfast resume',
      'kubectl holdfast kill mysql-0 7 --shard 1 -n other\nkubectl holdfast -n db resume',
    ],
  ])
    assert.equal(forPlugin(text, 'db'), expected);
});
