/*
 * Runs before mysqld in each MySQL pod of an installation that is created from a backup. The first
 * member restores the backup to its volume. The other members wait for it and then start empty, and
 * the operator seeds them.
 */

import { once } from 'node:events';
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  environment,
  readConfig,
  text,
  secretSetting,
  textSetting,
} from '../../../common/config/environment.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { MEMBERS_SETTING, type MemberAddress } from '../../../common/mysql/members.ts';
import { USERS } from '../../../common/names.ts';
import type { Account, Passwords } from '../../../common/servers/mysql/accounts.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { hasLowerCaseNames } from '../../../common/servers/mysql/name-case.ts';
import { backupPrograms } from '../../../common/servers/programs/installed.ts';
import { errorText, print, UsageError } from '../../../common/terminal/command.ts';
import { parseTime } from '../../../common/values/time.ts';
import { type Target, stateBefore } from '../repository/catalog.ts';
import { Repository } from '../repository/repository.ts';
import { heldEventsNote } from './held-events.ts';
import { readChanged } from './installation-settings.ts';
import { announcement, carryOut, findRestore, hasBackupBefore, type Restored } from './restore.ts';
import { settingsReport } from './settings-report.ts';
import { STAGING_NOTE } from './staging.ts';

const SETTINGS = {
  name: textSetting('NAME', 'name of this MySQL member'),
  members: MEMBERS_SETTING,
  volume: textSetting('VOLUME', 'volume directory of this MySQL member'),
  passwords: textSetting('PASSWORDS', 'directory that contains one file per password'),
  state: textSetting('STATE', "directory that contains the operator's state"),
  repository: textSetting('BACKUP_REPOSITORY', 'location of the backup repository'),
  password: secretSetting('BACKUP_PASSWORD', 'password of the backup repository'),
  until: {
    variable: 'RESTORE_UNTIL',
    parse: text,
    fallback: undefined,
    meaning: 'recovery target: a time, or the GTID of the first transaction to exclude',
  },
  cluster: {
    variable: 'RESTORE_CLUSTER',
    parse: text,
    fallback: undefined,
    meaning: 'ID of the cluster to restore, if the repository contains several',
  },
  events: textSetting('RESTORE_EVENTS', 'hold or run; empty to decide by the recovery target', ''),
  staging: textSetting('RESTORE_STAGING', 'true for a staging copy', ''),
  settingsFile: textSetting(
    'BACKUP_SETTINGS_FILE',
    "JSON file with this installation's settings",
    '',
  ),
  firstRepository: textSetting(
    'RESTORE_FIRST_REPOSITORY',
    "for a further shard, the repository of shard 0, which has the installation's settings",
    '',
  ),
  firstCluster: textSetting('RESTORE_FIRST_CLUSTER', 'ID of the cluster in that repository', ''),
} as const;

const POLL_MS = 1000;
/**
 * The delay before retrying a failed restore. The retry is in-process, to avoid the growing backoff
 * of Kubernetes container restarts.
 */
const AGAIN_MS = 10_000;

const LOWER_CASE_NOTE =
  'The backup has lower_case_table_names = 1. Set that in mysql.config before you add a shard.';

type Config = ReturnType<typeof readConfig<typeof SETTINGS>>;

function targetOf({ until }: Config): Target {
  if (until === undefined) return 'newest';
  if (/^\s*[\da-f]{8}-[\da-f]{4}-/i.test(until)) return stateBefore(until);
  try {
    return { at: parseTime(until, { zone: 'utc', requireDate: true }) };
  } catch (cause) {
    const text = `restore.until is neither a GTID nor a valid time. ${(cause as Error).message}`;
    throw new UsageError(text, { code: 'INVALID_CONFIG', cause });
  }
}

function readPasswords(directory: string): Passwords {
  const keys = { ...USERS, root: 'root' } satisfies Record<Account, string>;
  return Object.fromEntries(
    Object.entries(keys).map(([account, key]) => [
      account,
      readFileSync(join(directory, key), 'utf8'),
    ]),
  ) as Passwords;
}

async function listens({ host, port }: MemberAddress): Promise<boolean> {
  const socket = connect({ host, port });
  const signal = AbortSignal.timeout(POLL_MS);
  const isThere = await once(socket, 'connect', { signal }).then(
    () => true,
    () => false,
  );
  socket.destroy();
  return isThere;
}

async function waitForData(members: readonly MemberAddress[]): Promise<void> {
  print(
    'Waiting for the first member to restore the backup. This member will then be cloned ' +
      'from it.',
  );
  while (!(await Promise.all(members.map(listens))).includes(true)) await sleep(POLL_MS);
}

async function restore(config: Config): Promise<void> {
  const { name, volume, repository: location, password, cluster } = config;
  // Restore into a staging directory on the same volume, and rename the data once it is complete.
  const directory = memberDirectory(join(volume, 'restoring'));
  // Delete the files of an earlier attempt, to free the disk space that this attempt needs.
  rmSync(directory.root, { recursive: true, force: true });
  const { mysqld, restic } = await backupPrograms();
  const access = { restic, password, cacheDir: join(directory.root, 'cache') };
  const repository = new Repository({ ...access, location });
  const { firstRepository, firstCluster } = config;
  // A further shard may have been added after the recovery target.
  if (firstRepository !== '' && !(await hasBackupBefore(repository, targetOf(config), cluster))) {
    rmSync(directory.root, { recursive: true, force: true });
    return print(`This shard starts empty: ${location} has no backup up to the recovery target.`);
  }
  const planned = await findRestore(repository, targetOf(config), cluster);
  const first = new Repository({ ...access, location: firstRepository });
  const firstShard =
    firstRepository === ''
      ? undefined
      : (await findRestore(first, targetOf(config), firstCluster || undefined)).archived.catalog;
  for (const line of announcement(planned)) print(line);
  let lastStep = '';
  const report = (what: string): void => {
    const step = what.replace(/:.*/, '');
    if (step !== lastStep) print(step);
    lastStep = step;
  };
  const { signal } = new AbortController();
  const passwords = readPasswords(config.passwords);
  const isStaging = config.staging !== '';
  const notes = isStaging ? [STAGING_NOTE] : [];
  const onRestored = ({ holdsEvents, ...restored }: Restored): void => {
    const present = readChanged(config.settingsFile);
    if (present !== undefined) notes.push(...settingsReport(restored, present, 'kubernetes'));
    if (holdsEvents)
      notes.push(heldEventsNote(isStaging).replace('holdfast', 'holdfast --target kubernetes'));
  };
  const events = (['hold', 'run'] as const).find((mode) => mode === config.events);
  const member = { name, directory };
  const place = { member, passwords, mysqld, events, firstShard, onRestored, report, signal };
  print(await carryOut(planned, { ...place, isStaging }));
  for (const line of notes) print(line);
  if (hasLowerCaseNames(directory.data)) print(LOWER_CASE_NOTE);
  renameSync(directory.data, memberDirectory(volume).data);
  rmSync(directory.root, { recursive: true, force: true });
}

async function main(): Promise<void> {
  const config = readConfig(SETTINGS, environment());
  const { name, members, volume, state } = config;
  // Never restore again once the cluster has had data, even if that data was lost. A second restore
  // would silently return the cluster to an older state.
  const hasBegun =
    existsSync(join(state, 'initialised')) || existsSync(memberDirectory(volume).data);
  if (hasBegun) return;
  if (name !== members[0]?.name) {
    await waitForData(members.filter((member) => member.name !== name));
    return;
  }
  for (;;) {
    try {
      await restore(config);
      return;
    } catch (error) {
      if (!(error instanceof Problem || error instanceof UsageError)) throw error;
      process.stdout.write(errorText(error.message, error.code));
      await sleep(AGAIN_MS);
    }
  }
}

// Handle SIGTERM explicitly, because PID 1 in a container ignores signals without a handler.
process.once('SIGTERM', () => process.exit(1));
await main();
