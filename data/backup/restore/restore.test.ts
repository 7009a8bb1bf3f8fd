import assert from 'node:assert/strict';
import { test } from 'node:test';
import { upgradeCatalog } from '../../../common/upgrades/backup-catalog.ts';
import type { Catalog, Target } from '../repository/catalog.ts';
import type { Repository } from '../repository/repository.ts';
import { findRestore } from './restore.ts';

const DAY = 24 * 3600 * 1000;
const copy = { snapshot: '', provenAt: 0, executed: '', bytes: 1 };
/** Builds a catalog with one full backup, taken `day` days after the Unix epoch. */
const installation = (cluster: string, day: number): Catalog =>
  upgradeCatalog({
    format: 1,
    cluster,
    mysql: '9.7.4',
    epoch: 1,
    undone: '',
    sections: [],
    copies: [{ ...copy, takenAt: day * DAY }],
  });
const SHOP = installation('shop', 1);
const BANK = installation('bank', 2);

/** Returns the ID of the cluster that `findRestore` selects. */
async function chosen(all: readonly Catalog[], target: Target, cluster?: string): Promise<string> {
  const repository: Pick<Repository, 'archived'> = {
    archived: () => Promise.resolve(all.map((catalog) => ({ snapshot: catalog.cluster, catalog }))),
  };
  const { archived } = await findRestore(repository as Repository, target, cluster);
  return archived.catalog.cluster;
}

test('a restore selects the named cluster, or the only one whose backups cover the recovery target', async () => {
  assert.equal(await chosen([SHOP, BANK], 'newest', 'shop'), 'shop');
  assert.equal(await chosen([SHOP, BANK], { at: 2 * DAY }), 'bank');
  assert.equal(await chosen([SHOP], 'newest'), 'shop');
  const message =
    'Cannot restore the data up to 1970-01-06T00:00:00Z: no full backup with continuous' +
    ' binary logs covers that point. Restorable ranges: 1970-01-02T00:00:00Z.';
  await assert.rejects(chosen([SHOP], { at: 5 * DAY }), { code: 'BACKUP_NOT_FOUND', message });
  const early = { ...SHOP, copies: [] };
  await assert.rejects(chosen([early], 'newest'), /no verified full backup yet/);
  const there = /The repository contains: shop \(1970-01-02T00:00:00Z/;
  await assert.rejects(chosen([SHOP, BANK], 'newest'), there);
  await assert.rejects(chosen([SHOP], 'newest', 'bank'), there, 'not silently another one');
});

test('a restore selects a copy only by name, and follows a declared move', async () => {
  const origin = { cluster: 'shop', at: DAY, isElsewhere: true };
  const staging = { ...installation('staging', 3), origin };
  const refusal = /staging \(.*\), which is a copy of the cluster shop, started elsewhere/;
  await assert.rejects(chosen([SHOP, staging], 'newest'), refusal);
  await assert.rejects(chosen([SHOP, staging], { at: 3 * DAY }), refusal);
  await assert.rejects(chosen([{ ...SHOP, copies: [] }, staging], 'newest'), refusal);
  assert.equal(await chosen([SHOP, staging], { at: DAY }), 'shop');
  assert.equal(await chosen([SHOP, staging], 'newest', 'staging'), 'staging');

  const predecessors = [{ origin, snapshot: 'shop', adoptedAt: DAY }];
  const moved = { ...installation('moved', 2), predecessors };
  assert.equal(await chosen([SHOP, moved], 'newest'), 'moved');
  assert.equal(await chosen([SHOP, moved], { at: DAY }, 'moved'), 'shop');
  await assert.rejects(chosen([SHOP, moved, staging], 'newest'), /has moved to the cluster moved/);
});

test('a restore of the latest state does not pass over a newer cluster without a full backup', async () => {
  const archiving = (until: number): Catalog => ({
    ...installation('moved', 0),
    copies: [],
    sections: [{ before: '', files: [], until }],
  });
  const refusal = /Choose the cluster.*moved \(no full backup\)/;
  await assert.rejects(chosen([SHOP, archiving(2 * DAY)], 'newest'), refusal);
  assert.equal(await chosen([SHOP, archiving(2 * DAY)], 'newest', 'shop'), 'shop');
  assert.equal(await chosen([SHOP, archiving(2 * DAY)], { at: DAY }), 'shop');
  assert.equal(await chosen([SHOP, archiving(DAY / 2)], 'newest'), 'shop');

  const origin = { cluster: 'shop', at: DAY, isElsewhere: true };
  const predecessors = [{ origin, snapshot: 'shop', adoptedAt: DAY }];
  const moved = { ...archiving(2 * DAY), predecessors };
  await assert.rejects(chosen([SHOP, moved], 'newest'), refusal);
  await assert.rejects(chosen([SHOP, moved], 'newest', 'moved'), refusal);
});
