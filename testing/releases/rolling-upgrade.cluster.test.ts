import assert from 'node:assert/strict';
import { join } from 'node:path';
import { removeNamespace } from '../../charts-ts/testing/namespace.ts';
import { backupSecret, startS3Pod } from '../../data/backup/testing/s3-pod.ts';
import { NEEDS_HELM, Release } from '../helm/fixtures.ts';
import { slowTest } from '../tiers.ts';
import { checkDroppedTable, untilFirstBackup } from '../kubernetes/fixtures/backups.ts';
import { DEFAULT_BACKUPS, IMAGE, Installation, MYSQL_ONLY } from '../kubernetes/fixtures/installation.ts';

/* HOLDFAST_PREVIOUS is a checkout of release 0.6.0, and HOLDFAST_PREVIOUS_IMAGE its image. */
const { HOLDFAST_PREVIOUS: previous = '', HOLDFAST_PREVIOUS_IMAGE: image = '' } = process.env;
const skip =
  (previous === '' || image === '') &&
  'needs the settings HOLDFAST_PREVIOUS and HOLDFAST_PREVIOUS_IMAGE';
const OPTIONS = { skip, timeout: 1_200_000 };
const WORKLOADS = ['deployment/operator', 'statefulset/mysql', 'statefulset/backup'];

/** Each claim's name, with its UID and its volume. */
const claimsOf = async (installation: Installation): Promise<Record<string, string>> =>
  Object.fromEntries(
    (await installation.list('claims')).map(({ metadata, spec }) => [
      metadata.name,
      `${metadata.uid} ${spec.volumeName}`,
    ]),
  );

slowTest(
  'helm upgrade from 0.6.0 turns backups on, and replaces no volume',
  { ...OPTIONS, skip: skip || NEEDS_HELM.skip },
  async (t) => {
    const release = new Release('holdfast-upgrade-built-in', [DEFAULT_BACKUPS]);
    t.after(() => release.remove());
    const values = { gateway: { replicas: 0 }, mysql: { resources: { cpu: '100m' } } };
    const old = JSON.stringify({ ...values, images: { holdfast: image } });
    const chart = join(previous, 'packaging/helm');
    await release.helm(['install', 'db', chart, '--create-namespace', '-f', '-'], old);
    await release.waitFor('Ready');
    const before = await claimsOf(release);

    await release.deploy('upgrade', values);
    await release.waitFor('Ready');
    await checkDroppedTable(release);
    const { 'archive-backup-0': added, ...kept } = await claimsOf(release);
    assert.ok(added);
    assert.deepEqual(kept, before);
  },
);

slowTest(
  'manifests of 0.6.0 with a repository are upgraded, and change to the built-in one, on the same volumes',
  OPTIONS,
  async (t) => {
    const store = 'holdfast-upgrade-store';
    t.after(() => removeNamespace(store));
    const settings = [...MYSQL_ONLY, `backup.repository=${await startS3Pod(store, IMAGE)}`];
    const installation = new Installation('holdfast-upgrade-backups', settings, [backupSecret()]);
    await installation.prepare(t);
    await installation.synth([`images.holdfast=${image}`], previous);
    await installation.apply();
    await installation.rolledOut(...WORKLOADS);
    await untilFirstBackup(installation);
    const before = await claimsOf(installation);
    const firstBackup = async (): Promise<unknown> =>
      JSON.parse(await installation.holdfast('backup', 'list', '--json'))[0].copies[0].snapshot;
    const first = await firstBackup();
    const change = async (...changed: readonly string[]): Promise<void> => {
      await installation.change(...changed);
      await installation.rolledOut(...WORKLOADS);
      await installation.healthy();
    };

    await change();
    assert.equal(await firstBackup(), first);
    await change(DEFAULT_BACKUPS);
    await checkDroppedTable(installation);
    await change();
    assert.equal(await firstBackup(), first);
    assert.deepEqual(await claimsOf(installation), before);
  },
);
