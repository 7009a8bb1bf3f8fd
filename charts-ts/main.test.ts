import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ConfigError } from '../common/config/environment.ts';
import { Problem } from '../common/errors/problem.ts';
import { runCli } from '../drills/harness/cli.ts';
import { temporaryDirectory } from '../testing/harness/directory.ts';
import { synth } from './main.ts';

const directory = temporaryDirectory('holdfast-synth-');

interface Run {
  readonly out?: string;
  readonly settings?: string;
  readonly set?: readonly string[];
}

const run = ({ out = 'dist', set = [], ...rest }: Run = {}): Promise<number> =>
  synth({ out: join(directory, out), set, ...rest });
const refused = (how: Run, message: RegExp): Promise<void> =>
  assert.rejects(run(how), (error) => error instanceof ConfigError && message.test(error.message));

test('synth overwrites the output directory, unless the settings are invalid', async () => {
  const written = (): readonly string[] => readdirSync(join(directory, 'dist'));
  await run();
  assert.equal(written()[0], '00-namespace.yaml');
  writeFileSync(join(directory, 'dist/old.yaml'), 'kind: Left\n');
  await refused(
    { set: ['edge.cacheSeconds=soon', 'web.replicas=1'] },
    /cacheSeconds \(--set\): "soon" is not valid: expected an integer.*\n.*web\.replicas \(--set\): "1" is not/,
  );
  await refused({ set: ['namespace=['] }, /--set namespace=\[: the value cannot be read as YAML: /);
  await refused(
    { set: ['mysql.storage.size=4Gi'] },
    /mysql\.storage\.size: this StatefulSet field is immutable, and cannot change from "2Gi" to "4Gi"/,
  );
  assert.ok(written().includes('old.yaml'));
  await run();
  assert.ok(!written().includes('old.yaml'));
});

test("relative paths and holdfast.yaml are resolved against the user's working directory", async () => {
  const print = async (...args: readonly string[]): Promise<string> =>
    (await runCli(['synth', '--out', 'near', ...args], { INIT_CWD: directory })).stdout;
  writeFileSync(join(directory, 'here.yaml'), 'namespace: elsewhere\n');
  assert.equal(
    await print('--settings', 'here.yaml'),
    `${join(directory, 'near')}: 10 files for the namespace elsewhere, with the settings in here.yaml. ` +
      'Next: kubectl apply -f near/\n',
  );
  writeFileSync(join(directory, 'holdfast.yaml'), 'namespace: usual\n');
  assert.match(await print(), /the namespace usual, with the settings in holdfast\.yaml/);
  assert.match(await print('-n', 'given'), /the namespace given,/);
});

test('synth refuses to replace manifests that are too old for a rolling upgrade, and warns that pruning would delete their Secret', async () => {
  await run({ out: 'upgraded' });
  const members = join(directory, 'upgraded/50-mysql.yaml');
  writeFileSync(members, readFileSync(members, 'utf8').replace('WARM_UP_SECONDS', 'OTHER'));
  await refused(
    { out: 'upgraded' },
    /Refused a rolling upgrade.*uninstall -n holdfast, delete \S+upgraded, .* the manifests\.$/,
  );
  writeFileSync(join(directory, 'upgraded/20-settings.yaml'), 'kind: Secret\n');
  await refused(
    { out: 'upgraded' },
    /holdfast-passwords in holdfast is no longer in the manifests/,
  );
});

test('--set overrides the settings file', async () => {
  const settings = join(directory, 'settings.yaml');
  writeFileSync(settings, 'edge:\n  cacheSeconds: -5\n');
  await run({ settings, set: ['edge.cacheSeconds=2'] });
  await refused({ settings }, /edge\.cacheSeconds \(.*settings\.yaml\): "-5"/);
  await refused({ settings: join(directory, 'none.yaml') }, /none\.yaml cannot be read as YAML/);
});

test('refuses to overwrite a directory with files that synth did not write', async () => {
  mkdirSync(join(directory, 'own/.git'), { recursive: true });
  writeFileSync(join(directory, 'own/00-namespace.yaml'), 'kind: Namespace\n');
  await refused({ out: 'own' }, /contains files that holdfast synth did not write \(\.git\)/);
  assert.deepEqual(readdirSync(join(directory, 'own')).sort(), ['.git', '00-namespace.yaml']);
  mkdirSync(join(directory, 'foreign'));
  writeFileSync(join(directory, 'foreign/compose.yaml'), 'services: {}\n');
  await refused({ out: 'foreign' }, /did not write \(compose\.yaml\)/);
  assert.ok(existsSync(join(directory, 'foreign/compose.yaml')));
});

test('if the output path is a file instead of a directory, the error message names the path', async () => {
  writeFileSync(join(directory, 'file'), '');
  await assert.rejects(
    run({ out: 'file' }),
    (error) =>
      error instanceof Problem &&
      error.message.includes(`${join(directory, 'file')} failed: a file exists where`),
  );
});
