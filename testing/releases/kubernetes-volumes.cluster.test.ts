import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { CERTIFICATE_SECRET } from '../../common/deployment/kubernetes.ts';
import { signalGroup } from '../../common/system/processes.ts';
import { startCli, stdoutOf } from '../../drills/harness/cli.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { secretStore } from '../../platform/kubernetes/installation/stores.ts';
import type { Secrets } from '../../platform/maintenance/installation.ts';
import { withoutNext, withPublished } from '../../platform/maintenance/passwords/secrets.ts';
import { startLoad } from '../../service/testing/load.ts';
import { Application } from '../kubernetes/fixtures/application.ts';
import { Installation, URLS } from '../kubernetes/fixtures/installation.ts';
import { assertStored, LOAD } from '../kubernetes/fixtures/stored-writes.ts';
import { untilProxied } from '../kubernetes/fixtures/sync-proxy.ts';
import { assertOnlyTls } from '../kubernetes/fixtures/tls.ts';
import { slowTest } from '../tiers.ts';
import { NEEDS_RELEASES, OLDER, type EarlierRelease } from './on-cluster.ts';

/*
 * Upgrades each release that is too old for a rolling upgrade, with the commands of
 * docs/guides/upgrade.md. HOLDFAST_RELEASE selects one version.
 */

let installation: Installation;

const passwords = async (): Promise<Secrets> => (await secretStore(installation).read()).value;

/** The UID of each Secret, and the CA, if the release has one. */
async function secretIdentities(): Promise<Record<string, string | undefined>> {
  const secrets = await installation.list('secrets');
  return Object.fromEntries(
    secrets.map(({ metadata: { name, uid }, data = {} }) => [
      name,
      name === CERTIFICATE_SECRET.name ? `${uid} ${data[CERTIFICATE_SECRET.ca]}` : uid,
    ]),
  );
}

const changePasswords = ({ root }: EarlierRelease) =>
  startCli([...installation.where, 'passwords', 'change'], {}, join(root, 'cli/main.ts'));

/** `passwords change` of 0.2.0 leaks the passwords into an annotation of the Secret. */
async function leakPasswords(release: EarlierRelease): Promise<void> {
  await stdoutOf(changePasswords(release));
  assert.deepEqual(await installation.exposing(), ['Secret/holdfast-passwords']);
}

/** Kills the command halfway, so that the maintenance reconciler must finish the rotation. */
async function interruptRotation(release: EarlierRelease): Promise<void> {
  const { child, output } = changePasswords(release);
  await waitFor('the restarts', () => Promise.resolve(output().includes('restarting')), 300_000);
  signalGroup(child.pid ?? assert.fail(), 'SIGKILL');
  assert.ok('next.root' in (await passwords()));
}

/** Applies this release's manifests over the running pods, which the operator refuses. */
async function applyAnyway(): Promise<void> {
  const members = (): Promise<string> =>
    installation.run(['get', 'pods', 'mysql-0', 'mysql-1', '-o', 'jsonpath={..metadata.uid}']);
  const before = await members();
  installation.discardManifests();
  await installation.change();
  const events = ['get', 'events', '-l', 'holdfast/code=UPGRADE_REFUSED', '-o', 'json'];
  await installation.until('The refusal', async () =>
    /Refused a rolling upgrade.*holdfast uninstall/.test(await installation.run(events)),
  );
  await installation.until('The held member', async () => {
    const { initContainerStatuses: [first] = [] } = (await installation.get('pods', 'mysql-2'))
      .status;
    return first?.state?.waiting?.message?.includes('pods-may-start') === true;
  });
  assert.equal(await members(), before);
  // The old operators and the other two members still take writes.
  for (const url of URLS) await installation.firstWrite(url);
}

/** What happens to an installation while it is under load, and then before it is stopped. */
const CASES: Readonly<
  Record<string, Partial<Record<'underLoad' | 'last', (release: EarlierRelease) => Promise<void>>>>
> = {
  '0.2.0': { last: leakPasswords },
  '0.3.0': { last: interruptRotation },
  // Its operator does not know the sync proxies, so a rolling upgrade could lose writes.
  '0.4.0': { underLoad: applyAnyway },
};

async function upgrade(t: TestContext, release: EarlierRelease): Promise<void> {
  const { underLoad, last } = CASES[release.version] ?? {};
  // A namespace for each release: where DNS is cached, the gateways of 0.3.0 never start if their
  // members' names have just had other addresses.
  installation = new Installation(`holdfast-upgrade-${release.version.replaceAll('.', '-')}`);
  await installation.prepare(t);
  await installation.synthWith(release);
  await installation.apply();
  await installation.serving();

  const end = startLoad(URLS, LOAD);
  t.after(end);
  await assert.rejects(installation.synth(), /Refused a rolling upgrade.*holdfast uninstall/);
  await underLoad?.(release);
  const load = await end();
  t.diagnostic(`${load.acknowledged.length} writes; failed: ${JSON.stringify(load.failures)}`);
  await last?.(release);
  const expected = withoutNext(withPublished(await passwords()));
  const [claims, secrets] = [await installation.claims(), await secretIdentities()];

  await installation.holdfast('uninstall');
  installation.discardManifests();
  await installation.change();
  await installation.serving();

  const ready = ['get', 'statefulset', 'redis', 'sentinel', '-o', 'jsonpath={..readyReplicas}'];
  await installation.until(
    'Three Redis servers and three Sentinels',
    async () => (await installation.run(ready)) === '3 3',
  );
  await installation.until(
    'The end of a password rotation',
    async () => !('next.root' in (await passwords())),
    1000,
    600_000,
  );
  await installation.ready();
  await assertStored(installation, load);
  assert.deepEqual(await installation.claims(), claims);
  assert.partialDeepStrictEqual(await secretIdentities(), secrets);
  assert.partialDeepStrictEqual(await passwords(), expected);
  assert.deepEqual(await installation.exposing(), []);
  await untilProxied(installation);
  await assertOnlyTls(installation);
  const application = await Application.start(t, installation);
  assert.deepEqual(await application.query('SELECT CURRENT_USER()'), [['shop@%']]);
}

for (const release of OLDER) {
  if (release.version !== (process.env['HOLDFAST_RELEASE'] ?? release.version)) continue;
  slowTest(
    `an installation of ${release.version} is stopped, upgraded and started, and keeps its data, volumes and Secrets`,
    NEEDS_RELEASES,
    (t) => upgrade(t, release),
  );
}
