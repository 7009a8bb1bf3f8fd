import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { programPath } from '../../../common/paths.ts';
import { asEnvironment, freeConfig, runCli } from '../../../drills/harness/cli.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import type { Finding } from '../../doctor/finding.ts';
import { hold } from '../stack/free-ports.ts';

const directory = temporaryDirectory('doctor-test-');
const config = await freeConfig();
const env = asEnvironment(config);

async function doctor(name: string, check: string) {
  const { code, stdout } = await runCli(['doctor', '--json', '--data', join(directory, name)], env);
  const { findings, passed } = JSON.parse(stdout) as { findings: Finding[]; passed: boolean };
  return { code, passed, found: findings.filter((one) => one.check === check) };
}

test('doctor accepts a data directory that does not exist yet, and does not create it', async () => {
  const { found } = await doctor('new/data', 'data-directory');
  assert.deepEqual(found, [
    {
      check: 'data-directory',
      result: 'ok',
      cause: 'The first start can create it.',
      remedy: null,
    },
  ]);
  assert.equal(existsSync(join(directory, 'new')), false);
});

test('doctor fails if a required port is in use', async () => {
  await using server = await hold(config.basePort + 1);
  assert.ok(server);
  const { code, passed, found } = await doctor('new', 'ports');
  assert.deepEqual([code, passed], [1, false]);
  assert.deepEqual(found, [
    {
      check: 'ports',
      result: 'error',
      cause: `Port ${config.basePort + 1} (for mysql-1) is in use by another program.`,
      remedy: 'Stop that program, or change it with HOLDFAST_BASE_PORT=NUMBER.',
    },
  ]);
});

test('explains why holdfast start would reject a data directory', async () => {
  const cause = async (name: string): Promise<string> =>
    (await doctor(name, 'data-directory')).found[0]?.cause ?? '';
  mkdirSync(join(directory, 'used'));
  writeFileSync(join(directory, 'used/letter'), '');
  assert.match(await cause('used'), /is not empty and is not a holdfast data directory/);
  assert.match(await cause('used/letter'), /a file exists where a directory is expected/);
  writeFileSync(join(directory, 'used/holdfast.json'), '{"format": 1}');
  assert.match(await cause('used'), /Cannot read .*secrets\.json/);
  assert.deepEqual(readdirSync(join(directory, 'used')), ['holdfast.json', 'letter']);
});

test('warns of a low limit on open files', () => {
  const command = [
    process.execPath,
    programPath('cli/main.ts'),
    'doctor',
    '--data',
    join(directory, 'new'),
  ];
  const { stdout } = spawnSync('sh', ['-c', 'ulimit -n 512; exec "$@"', 'sh', ...command], {
    env: { ...process.env, ...env },
    encoding: 'utf8',
  });
  assert.match(
    stdout,
    /^warning +open-files +The hard limit is 512, .*\n +Remedy: Raise it to 20000/m,
  );
});

test('without a kubeconfig, holdfast doctor reports a connection error, and shows no Kubernetes check as ok', async () => {
  const missing = { KUBECONFIG: join(directory, 'missing') };
  const { code, stdout } = await runCli(['doctor', '--target', 'kubernetes'], missing);
  assert.equal(code, 1);
  assert.match(
    stdout,
    /^error +connection +No Kubernetes cluster is configured.* No other check could run/m,
  );
  assert.doesNotMatch(stdout, /^ok/m);
});
