/* The program that `npx holdfast --target kubernetes backup …` runs in the backup pod. */

import { join } from 'node:path';
import { environment } from '../../../common/config/environment.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { backupPrograms } from '../../../common/servers/programs/installed.ts';
import { fetchJson } from '../../../common/system/http.ts';
import { errorText, EXIT, print, UsageError } from '../../../common/terminal/command.ts';
import { backupConfig } from '../config.ts';
import { Repository } from '../repository/repository.ts';
import { adopt } from './adopt.ts';
import { changes } from './changes.ts';
import { list } from './list.ts';
import { copyNow, requestUpload } from './now.ts';
import { remove } from './remove.ts';
import { repair } from './repair.ts';

const STATUS_MS = 5000;

const {
  port,
  replicationPassword,
  directory,
  repository: location,
  password,
  builtInMiB,
} = backupConfig(environment());

async function openRepository(): Promise<Repository> {
  const { restic } = await backupPrograms();
  return new Repository({ restic, location, password, cacheDir: join(directory, 'cache') });
}

const REMEDY =
  builtInMiB === undefined
    ? 'create a new installation with restore.until set to its GTID (see docs/guides/backup.md)'
    : 'see "Restore on Kubernetes" in docs/guides/backup.md';

type Options = Readonly<Record<string, unknown>>;

const COMMANDS: Readonly<Record<string, (options: Options) => Promise<number>>> = {
  status: async () => {
    print(JSON.stringify(await fetchJson(port, '/status', STATUS_MS)));
    return EXIT.ok;
  },
  copy: () => copyNow(port, replicationPassword),
  list: async ({ json }) => list(await openRepository(), { json: json === true }),
  remove: async ({ cluster, yes }) =>
    remove(await openRepository(), { cluster: String(cluster), yes: yes === true }),
  adopt: () => adopt(port, replicationPassword),
  repair: async () => repair(await openRepository()),
  // JSON cannot represent Infinity, so an open-ended period arrives with `to: null`.
  changes: async ({ from, to }) => {
    await requestUpload(port, replicationPassword);
    return await changes({
      directory,
      openRepository,
      from: Number(from),
      to: Number(to ?? Infinity),
      remedy: REMEDY,
      flags: ' --target kubernetes -n NAMESPACE',
    });
  },
};

const [command = '', options = '{}'] = process.argv.slice(2);
try {
  const work = COMMANDS[command];
  if (work === undefined)
    throw new UsageError(
      `Unknown backup command. Expected one of: ${Object.keys(COMMANDS).join(', ')}.`,
    );
  process.exitCode = await work(JSON.parse(options) as Options);
} catch (error) {
  if (!(error instanceof Problem || error instanceof UsageError)) throw error;
  process.stderr.write(errorText(error.message, error.code));
  process.exitCode = EXIT.failed;
}
