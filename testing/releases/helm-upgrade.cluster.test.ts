import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { NEEDS_HELM, Release } from '../helm/fixtures.ts';
import { Application } from '../kubernetes/fixtures/application.ts';
import { checkDroppedTable } from '../kubernetes/fixtures/backups.ts';
import { DEFAULT_BACKUPS, IMAGE } from '../kubernetes/fixtures/installation.ts';
import { asRoot } from '../kubernetes/fixtures/tls.ts';
import { slowTest } from '../tiers.ts';
import { NEEDS_RELEASES, OLDER_CHART, PREVIOUS, type EarlierRelease } from './on-cluster.ts';

/* HOLDFAST_RELEASE selects the test of one version. */

function upgradeTest(
  from: EarlierRelease,
  name: string,
  run: (t: TestContext) => Promise<void>,
): void {
  if (from.version !== (process.env['HOLDFAST_RELEASE'] ?? from.version)) return;
  const skip = NEEDS_RELEASES.skip || NEEDS_HELM.skip;
  slowTest(`helm upgrade from ${from.version} ${name}`, { ...NEEDS_RELEASES, skip }, run);
}

async function install(release: Release, from: EarlierRelease, values: object): Promise<void> {
  const chart = join(from.root, 'packaging/helm');
  const input = JSON.stringify({ ...values, images: { holdfast: from.image } });
  await release.helm(['install', 'db', chart, '--create-namespace', '-f', '-'], input);
  await release.waitFor('Ready');
}

upgradeTest(PREVIOUS, 'fails no statement, turns backups on, and replaces no volume', async (t) => {
  const release = new Release('holdfast-helm-rolling', [DEFAULT_BACKUPS]);
  t.after(() => release.remove());
  const values = { gateway: { graceSeconds: 40 }, databases: ['blog'] };
  await install(release, PREVIOUS, values);
  assert.match(await release.holdfast('status'), /healthy/);
  const before = await release.claims();

  const application = await Application.start(t, release);
  const upgrade = async (): Promise<void> => {
    await release.deploy('upgrade', values);
    await release.waitFor('Ready');
  };
  assert.deepEqual(await application.writeDuring(t, upgrade, 'recycle'), []);
  const images = await release.run(['get', 'pods', '-o', 'jsonpath={..containers[*].image}']);
  assert.ok(images.includes(IMAGE) && !images.includes(PREVIOUS.image), images);

  await checkDroppedTable(release);
  const { 'archive-backup-0': added, ...kept } = await release.claims();
  assert.ok(added);
  assert.deepEqual(kept, before);
});

upgradeTest(OLDER_CHART, 'is refused, and its remedy keeps the data and Secrets', async (t) => {
  const release = new Release('holdfast-helm-stopped');
  t.after(() => release.remove());
  const values = { gateway: { replicas: 0 }, databases: ['blog'] };
  await install(release, OLDER_CHART, values);
  const write = 'CREATE TABLE blog.post (id INT PRIMARY KEY); INSERT INTO blog.post VALUES (7)';
  await asRoot(release, await release.primary(), write);
  const secrets = ['get', 'secrets', 'holdfast-passwords', 'database-blog', '-o'];
  const stored = async () => [
    await release.claims(),
    await release.run([...secrets, 'jsonpath={..data.root} {..data.password}']),
  ];
  const [pods, before] = [await release.podIdentities(), await stored()];

  await release.deploy('upgrade', values);
  assert.match(
    (await release.waitFor('Stalled')).message,
    /^Refused a rolling upgrade.*helm uninstall.*holdfast uninstall.*helm install/,
  );
  assert.equal(await release.podIdentities(), pods);
  const events = ['get', 'events', '--field-selector=reason=ChangeRefused', '-o', 'name'];
  await release.until('The event', async () => (await release.run(events)) !== '');

  await release.helm(['uninstall', 'db', '--wait']);
  await release.holdfast('uninstall');
  await release.deploy('install', values);
  await release.waitFor('Ready');
  assert.equal(await asRoot(release, await release.primary(), 'TABLE blog.post'), '7\n');
  assert.deepEqual(await stored(), before);
});
