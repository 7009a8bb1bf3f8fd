/*
 * Each release's own code writes a data directory and a backup repository. Today's code then opens
 * the directory and restores the backup. Add a row here and in commits.tsv for every release.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { run } from '../../common/system/run.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { slowTest } from '../tiers.ts';
import type { Installation, Steps, StoredData } from './installation.ts';
import { checkOut, commitOf, openWorkspace, queryRestored, requiring, succeed } from './release.ts';
import {
  backupCatalog,
  eventHistory,
  gatewayLeases,
  guarantors,
  jsonReports,
  unfinishedMigration,
} from './state.ts';
import { apiRows, generatedKeys, serverVariables } from './tables.ts';

interface Release {
  /** Whether it has only npm scripts, instead of the `holdfast` command. */
  readonly lacksCli?: true;
  /** The text of holdfast.yaml. */
  readonly settings?: string;
  /** What runs on the restored backup. Absent if the release takes no backups. */
  readonly restores?: 'server' | 'stack';
  readonly stores: readonly StoredData[];
}

const WITH_VARIABLES = `platforms: [local]
databases: { shop: { user: writer } }
mysql: { config: { div_precision_increment: 6 } }`;

const RELEASES: Readonly<Record<string, Release>> = {
  '0.1.0': { lacksCli: true, stores: [apiRows] },
  '0.2.0': { restores: 'stack', stores: [apiRows, backupCatalog] },
  '0.3.0': {
    settings: `platforms: [local, kubernetes]
databases: { shop: { user: writer } }
gateway: { holdSeconds: 50 }
mysql: { slowQueryMs: 500, config: { max_connections: 321 } }`,
    restores: 'stack',
    stores: [apiRows, backupCatalog, generatedKeys],
  },
  '0.4.0': {
    settings: 'platforms: [local]\nmysql: { durability: received }',
    restores: 'server',
    stores: [unfinishedMigration, guarantors],
  },
  '0.5.0': {
    settings: WITH_VARIABLES,
    restores: 'server',
    stores: [gatewayLeases, backupCatalog, serverVariables, eventHistory],
  },
  '0.6.0': {
    settings: WITH_VARIABLES,
    restores: 'server',
    stores: [apiRows, gatewayLeases, backupCatalog, jsonReports, serverVariables, eventHistory],
  },
};

async function upgradeFrom(version: string, release: Release, t: TestContext): Promise<void> {
  const { lacksCli, settings, restores, stores } = release;
  const checkout = await checkOut(commitOf(version));
  const main = join(checkout, lacksCli ? 'local/main.ts' : 'cli/main.ts');
  const workspace = await openWorkspace(t);
  const { directory, env, start, stop, status, healthy } = workspace;
  const data = join(directory, 'data');
  env['INIT_CWD'] = directory;
  if (settings !== undefined) writeFileSync(join(directory, 'holdfast.yaml'), settings);
  if (!stores.includes(apiRows)) env['HOLDFAST_DATABASE_ONLY'] = 'true';
  if (restores !== undefined) {
    env['BACKUP_REPOSITORY'] = join(directory, 'backups');
    env['BACKUP_UPLOAD_SECONDS'] = '1';
  }

  await using resources = new AsyncDisposableStack();
  const cli =
    (file?: string) =>
    async (...args: readonly string[]) =>
      (await succeed([...args, '--data', data], env, file)).stdout;
  const script = async (name = '', ...args: readonly string[]) =>
    (await run(['npm', 'run', name, '--', ...args, '--data', data], { cwd: checkout })).stdout;
  const installation: Installation = {
    ...workspace,
    data,
    main,
    resources,
    released: lacksCli ? script : cli(main),
    today: cli(),
    archived: () => workspace.archived(async () => all.findLast((one) => one.commit)?.commit?.()),
  };
  const all = stores.map((stored) => stored(installation));
  async function each(step: Exclude<keyof Steps, 'inRestoredData'>): Promise<void> {
    for (const steps of all) await steps[step]?.();
  }
  /** The release's automatic first backup suffices, unless it must contain a step's data. */
  const fullBackup = (): Promise<unknown> =>
    all.some((steps) => steps.beforeBackup)
      ? installation.released('backup')
      : waitFor(
          'the first backup',
          async () => Boolean((await status()).backup?.restorableUntil),
          150_000,
          250,
        );

  await start(data, main);
  await healthy();
  await each('beforeBackup');
  if (restores !== undefined) await fullBackup();
  await each('afterBackup');
  if (restores !== undefined) await installation.archived();
  await each('beforeStop');
  await stop();
  await each('whileStopped');

  // There is no holdfast.yaml here, so only the repository knows the settings.
  const elsewhere = temporaryDirectory('holdfast-release-');
  const restored = join(elsewhere, 'restored');
  if (restores !== undefined)
    await succeed(['restore', '--data', restored, '--of', data], { ...env, INIT_CWD: elsewhere });

  await start(data);
  await healthy();
  await each('afterUpgrade');

  if (restores === 'server') {
    for (const steps of all)
      await steps.inRestoredData?.((sql) => queryRestored(restored, sql, t.signal));
  } else if (restores === 'stack') {
    env['BACKUP_REPOSITORY'] = '';
    await start(restored);
    await each('inRestoredStack');
  }
}

// CI has time for the oldest data directory and for the release that most users upgrade from.
for (const [index, [version, release]] of Object.entries(RELEASES).entries()) {
  const declare = index === 0 || index === Object.keys(RELEASES).length - 1 ? test : slowTest;
  void declare(`opens what ${version} has stored`, requiring(commitOf(version)), (t) =>
    upgradeFrom(version, release, t),
  );
}
