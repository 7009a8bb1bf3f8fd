import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { podNames } from '../../common/deployment/kubernetes.ts';
import { signalGroup } from '../../common/system/processes.ts';
import { startCli } from '../../drills/harness/cli.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { secretStore } from '../../platform/kubernetes/installation/stores.ts';
import type { Secrets } from '../../platform/maintenance/installation.ts';
import { withoutNext, withPublished } from '../../platform/maintenance/passwords/secrets.ts';
import { startLoad } from '../../service/testing/load.ts';
import { slowTest } from '../tiers.ts';
import { Application } from '../kubernetes/fixtures/application.ts';
import { Installation, URLS } from '../kubernetes/fixtures/installation.ts';
import { asRoot, assertOnlyTls } from '../kubernetes/fixtures/tls.ts';

/*
 * HOLDFAST_PREVIOUS is a checkout of release 0.2.0 or 0.3.0 with its packages installed, and
 * HOLDFAST_PREVIOUS_IMAGE its image.
 */
const { HOLDFAST_PREVIOUS: previous = '', HOLDFAST_PREVIOUS_IMAGE: image = '' } = process.env;
const skip =
  previous === '' || image === ''
    ? 'needs the settings HOLDFAST_PREVIOUS and HOLDFAST_PREVIOUS_IMAGE'
    : false;

const installation = new Installation('holdfast-upgrade');
const WORKLOADS = [
  'deployment/operator',
  'deployment/maintenance',
  'deployment/web',
  'deployment/edge',
  'statefulset/mysql',
  'statefulset/redis',
  'statefulset/sentinel',
  'statefulset/gateway',
];

/**
 * Asserts that every member has each acknowledged write of the test load exactly once, and no
 * unacknowledged write.
 */
async function assertStored(acknowledged: readonly string[]): Promise<void> {
  const expected = acknowledged.toSorted();
  const query = "SELECT address FROM holdfast.property WHERE address LIKE 'load %'";
  assert.ok(expected.length > 0);
  for (const pod of podNames('mysql')) {
    const stored = async (): Promise<readonly string[]> =>
      (await asRoot(installation, pod, query)).trimEnd().split('\n').toSorted();
    const hasAll = async (): Promise<boolean> => (await stored()).length >= expected.length;
    await waitFor(`all writes on ${pod}`, hasAll, 60_000, 1000);
    assert.deepEqual(await stored(), expected, pod);
  }
}

const passwords = async (): Promise<Secrets> => (await secretStore(installation).read()).value;

/**
 * Rotates the passwords with the previous release's CLI. With release 0.2.0, the command finishes,
 * and leaks the passwords into an annotation of the Secret. With a later release, the command is
 * killed halfway, so that the maintenance reconciler must finish the rotation.
 * @returns the new passwords
 */
async function rotateWithPrevious(): Promise<Secrets> {
  const args = [...installation.where, 'passwords', 'change'];
  const { child, output, ended } = startCli(args, {}, join(previous, 'cli/main.ts'));
  // Detect release 0.2.0 by its missing gateway directory, because package.json does not
  // distinguish 0.2.0 from 0.3.0.
  if (!existsSync(join(previous, 'gateway'))) {
    const { code, stderr } = await ended;
    assert.equal(code, 0, stderr);
    assert.deepEqual(await installation.exposing(), ['Secret/holdfast-passwords']);
  } else {
    await waitFor('the restarts', () => Promise.resolve(output().includes('restarting')), 300_000);
    signalGroup(child.pid ?? assert.fail(), 'SIGKILL');
    assert.ok('next.root' in (await passwords()));
  }
  return withoutNext(withPublished(await passwords()));
}

slowTest(
  'an upgrade from an earlier release under load keeps data and passwords, and ends with TLS required',
  { skip, timeout: 1_200_000 },
  async (t) => {
    await installation.prepare(t);
    await installation.synth([`images.holdfast=${image}`], previous);
    await installation.apply();
    await installation.serving();
    await assert.rejects(
      installation.holdfast('passwords', 'change'),
      /no maintenance reconciler.*Apply the manifests/,
    );
    const expected = await rotateWithPrevious();

    await installation.synth();
    const end = startLoad(URLS, { writers: 2, readers: 2, pauseMs: 100 });
    t.after(end);
    await installation.apply();
    await installation.rolledOut(...WORKLOADS);
    // The old manifests set `replicas` for Redis and the new manifests do not, so the upgrade
    // resets the replica count. Wait until the operator has restored the count.
    const ready = ['get', 'statefulset', 'redis', 'sentinel', '-o', 'jsonpath={..readyReplicas}'];
    await waitFor(
      'three Redis servers and three Sentinels',
      async () => (await installation.run(ready)) === '3 3',
      180_000,
      1000,
    );
    const isRotated = async (): Promise<boolean> => !('next.root' in (await passwords()));
    await waitFor('the end of the password rotation', isRotated, 600_000, 1000);
    await installation.ready();
    const { failures, acknowledged, slowestWrite } = await end();
    t.diagnostic(`${acknowledged.length} writes; the slowest took ${Math.round(slowestWrite)} ms`);
    await waitFor(
      'annotations without secrets',
      async () => (await installation.exposing()).length === 0,
      60_000,
      1000,
    );
    assert.deepEqual(await passwords(), expected);
    assert.deepEqual(failures, []);
    await assertStored(acknowledged);
    await assertOnlyTls(installation);
    const application = await Application.start(t, installation);
    assert.deepEqual(await application.query('SELECT CURRENT_USER()'), [['shop@%']]);
  },
);
