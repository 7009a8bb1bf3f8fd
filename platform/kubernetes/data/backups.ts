import { onEachShard } from '../../../common/deployment/each-shard.ts';
import { shardNamespace } from '../../../common/deployment/shard-names.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';
import { EXIT, print, type Where } from '../../../common/terminal/command.ts';
import { attach } from '../access/attach.ts';
import { BACKUP_CONTAINER, backupArgv, requireBackups } from '../access/in-pods.ts';
import { shardsIn } from '../shard-count.ts';

const LIST_MS = 300_000;

export const now = (where: Where): Promise<number> => runBackupCommand(where, 'copy');

export const list = (options: Where & { readonly json?: boolean }): Promise<number> =>
  runBackupCommand(options, 'list', { json: options.json });

export const changes = (options: Where & Record<'from' | 'to', number>): Promise<number> =>
  runBackupCommand(options, 'changes', { from: options.from, to: options.to });

export const remove = (
  options: Where & { readonly cluster: string; readonly yes?: boolean | undefined },
): Promise<number> =>
  runBackupCommand(options, 'remove', { cluster: options.cluster, yes: options.yes });

export const adopt = (where: Where): Promise<number> => runBackupCommand(where, 'adopt');

export const repair = (where: Where): Promise<number> => runBackupCommand(where, 'repair');

/**
 * Runs a backup command with its output on this terminal, for every shard or only the one in
 * `--shard`.
 * @param command a command of data/backup/commands/in-pod.ts
 * @returns the exit code
 */
async function runBackupCommand(
  { namespace, shard: selected }: Where,
  command: string,
  options: Readonly<Record<string, unknown>> = {},
): Promise<number> {
  const kube = new Kube(namespace);
  const pods = await requireBackups(kube);
  const length = selected === undefined ? shardsIn(pods) : 1;
  const shards = Array.from({ length }, (_, shard) => kube.in(shardNamespace(namespace, shard)));
  const argv = backupArgv(command, options);
  if (length === 1 || options['json'] !== true)
    return await onEachShard(shards, (one) => attach(one, BACKUP_CONTAINER, argv));
  const entries: object[] = [];
  for (const [shard, one] of shards.entries()) {
    const output = await one.exec(BACKUP_CONTAINER, argv, { timeoutMs: LIST_MS });
    for (const entry of JSON.parse(output) as object[]) entries.push({ shard, ...entry });
  }
  print(JSON.stringify(entries, undefined, 2));
  return EXIT.ok;
}
