import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../testing/harness/directory.ts';

/* Tests the plugin's arguments. testing/helm/lifecycle.cluster.test.ts runs it with kubectl. */

const directory = temporaryDirectory('holdfast-plugin-');
const KUBECTL = `#!/bin/sh
case "$*" in *' get pods '*) printf %s "$PODS" ;; *) printf '%s|' "$@"; exit 7 ;; esac`;
writeFileSync(join(directory, 'kubectl'), KUBECTL, { mode: 0o755 });

const plugin = (args, PODS = 'one two ') =>
  spawnSync('sh', [join(import.meta.dirname, 'kubectl-holdfast.sh'), ...args], {
    encoding: 'utf8',
    env: { PATH: `${directory}:${process.env.PATH}`, PODS },
  });

test("the plugin gives kubectl its options, and the CLI all others, and returns the CLI's exit code", () => {
  const cli = 'one|--container=controller|--|holdfast';
  for (const [args, expected] of [
    [['status'], `--namespace=holdfast|exec|${cli}|status|`],
    [['-n', 'db', 'backup', 'list'], `--namespace=db|exec|${cli}|backup|list|`],
    [['events', '-ndb', '--json'], `--namespace=db|exec|${cli}|events|--json|`],
    [
      ['--context', 'a b', 'pause', '--kubeconfig=/k', '--namespace=db'],
      `--context=a b|--kubeconfig=/k|--namespace=db|exec|${cli}|pause|`,
    ],
    [
      ['-n=db', 'mysql', '-e', "SELECT '*', $x", '', '--', '-n'],
      `--namespace=db|exec|-i|${cli}|mysql|-e|SELECT '*', $x||--|-n|`,
    ],
  ]) {
    const { stdout, status } = plugin(args);
    assert.deepEqual([stdout, status], [expected, 7]);
  }
});

test('the plugin refuses an empty namespace or context', () => {
  for (const args of [['-n'], ['-n', ''], ['--context=']]) {
    const { status, stdout, stderr } = plugin(['switchover', ...args]);
    assert.deepEqual([status, stdout], [2, '']);
    assert.match(stderr, /^The option -\S+ needs a value/);
  }
});

test('the plugin reports a namespace without a controller', () => {
  const { status, stderr } = plugin(['-n', 'db', 'status'], '');
  assert.equal(status, 3);
  assert.match(stderr, /^No holdfast controller is running in the namespace db\. .* -n/);
});
