import { existsSync, readdirSync, rmSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import { EXIT, print } from '../../../common/terminal/command.ts';
import { isConfirmed } from '../../../common/terminal/confirm.ts';
import { refuseSecond } from '../stack/bring-up.ts';
import { isDataDirectory, storedSecrets } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';
import { leftoversOn } from './running.ts';

/** `holdfast reset`: deletes the data of a stopped stack, but keeps the password of a configured repository. */
export async function reset({
  data: dataDir,
  yes = false,
}: {
  readonly data: string;
  readonly yes?: boolean;
}): Promise<number> {
  if (!existsSync(dataDir)) {
    print(`Nothing to delete: ${dataDir} does not exist.`);
    return EXIT.ok;
  }
  if (!isDataDirectory(dataDir)) {
    throw new Problem(
      `${dataDir} is not a holdfast data directory, so nothing was deleted. Check --data.`,
      { code: 'INVALID_DATA_DIRECTORY' },
    );
  }
  refuseSecond(dataDir);
  const left = leftoversOn(dataDir).join(', ');
  if (left !== '') {
    const text =
      `Cannot delete ${dataDir}: orphaned processes are still using it (${left}). Stop ` +
      'them with npx holdfast stop.';
    throw new Problem(text, { code: 'ALREADY_RUNNING' });
  }
  if (!yes && !(await isConfirmed(`This deletes all data and built-in backups in ${dataDir}.`))) {
    print('Nothing was deleted.');
    return EXIT.failed;
  }
  const { secrets } = pathsIn(dataDir);
  const kept = hasBackupPassword(secrets) ? secrets : undefined;
  try {
    for (const path of readdirSync(dataDir).map((name) => join(dataDir, name))) {
      if (path !== kept) rmSync(path, { recursive: true, maxRetries: 3 });
    }
    if (kept === undefined) rmdirSync(dataDir);
  } catch (error) {
    throw diskProblem(error, 'Deleting the data', dataDir);
  }
  print(
    kept === undefined
      ? `Deleted ${dataDir}. The next npx holdfast start creates a new data directory.`
      : `Deleted the data. Kept ${kept}, because it contains the password of the backups.`,
  );
  return EXIT.ok;
}

/**
 * Whether the secrets file has a backup password, without which the backups may become unreadable.
 */
function hasBackupPassword(path: string): boolean {
  try {
    return storedSecrets(path)['backup'] !== undefined;
  } catch {
    return false;
  }
}
