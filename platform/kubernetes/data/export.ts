import { spawn } from 'node:child_process';
import { Problem } from '../../../common/errors/problem.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Where } from '../../../common/terminal/command.ts';
import { execCommandOf } from '../../../common/upgrades/pod-commands.ts';
import type { Exporter } from '../../../data/table-restore/request.ts';
import { BACKUP_CONTAINER, requireBackups } from '../access/in-pods.ts';

/** Restores on a temporary server in the backup pod, which has the credentials and the disk space. */
export const exporterAt = ({ namespace }: Where): Exporter =>
  async function* (request, signal) {
    await requireBackups(new Kube(namespace));
    const { pod, container } = BACKUP_CONTAINER;
    const program = execCommandOf('export-backup');
    const args = ['-n', namespace, 'exec', '-i', pod, '-c', container, '--', ...program];
    const child = spawn('kubectl', args, { stdio: ['pipe', 'pipe', 'inherit'], signal });
    const failure = new Promise<string | undefined>((resolve) => {
      child.once('error', ({ message }) => resolve(`running kubectl failed: ${message}`));
      child.once('close', (code) => resolve(code === 0 ? undefined : 'see the error above'));
    });
    child.stdin.on('error', () => undefined).end(JSON.stringify(request));
    yield* child.stdout;
    const reason = await failure;
    signal.throwIfAborted();
    if (reason !== undefined)
      throw new Problem(
        `Reading the backup in the pod ${pod} failed: ${reason}. Nothing was restored.`,
        {
          code: 'RESTORE_FAILED',
        },
      );
  };
