import { Problem } from '../../../common/errors/problem.ts';
import { EXIT, print } from '../../../common/terminal/command.ts';
import { printable } from '../../../common/terminal/printable.ts';
import { timeText } from '../repository/catalog.ts';
import type { Repository } from '../repository/repository.ts';

/** A running cluster uploads within this time, with any `backup.uploadSeconds`. */
const RETIRED_MS = 2 * 3600 * 1000;

export interface RemoveOptions {
  readonly cluster: string;
  /** Without it, the command only says what it would remove. */
  readonly yes?: boolean | undefined;
}

/** Implements `holdfast backup remove`. */
export async function remove(
  repository: Repository,
  { cluster, yes = false }: RemoveOptions,
): Promise<number> {
  const snapshots = (await repository.snapshots()).filter(({ hostname }) => hostname === cluster);
  const last = snapshots.at(-1);
  if (last === undefined) {
    throw new Problem(
      `${repository.location} has no backups of the cluster ${printable(cluster)}. ` +
        'npx holdfast backup list shows the IDs.',
      { code: 'BACKUP_NOT_FOUND' },
    );
  }
  const at = Date.parse(last.time);
  if (Date.now() - at < RETIRED_MS) {
    throw new Problem(
      `Nothing was removed: the cluster ${cluster} uploaded at ${timeText(at)}, and may still be ` +
        `running. Stop it, and retry after ${timeText(at + RETIRED_MS)}.`,
    );
  }
  const what = `all backups of the cluster ${cluster}, which last uploaded at ${timeText(at)}`;
  if (!yes) {
    print(`This would remove ${what}. That cannot be undone. To do it, add --yes.`);
    return EXIT.failed;
  }
  print(`Removing ${what}`);
  await repository.forget(snapshots.map(({ id }) => id));
  print('Freeing their space');
  while (!(await repository.prune())) print('Freeing more space');
  return EXIT.ok;
}
