import { spawn } from 'node:child_process';
import { Problem } from '../../../common/errors/problem.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Where } from '../../../common/terminal/command.ts';
import { execCommandOf } from '../../../common/upgrades/pod-commands.ts';
import type { Exporter } from '../../../data/table-restore/request.ts';
import { hasKubectl } from '../access/attach.ts';
import { BACKUP_CONTAINER, requireBackups } from '../access/in-pods.ts';
import { streamedExec } from '../access/streamed-exec.ts';

/** kubectl is preferred, because it also works with a Role or a proxy that allows no WebSockets. */
const kubectlExec: typeof streamedExec = async function* (kube, where, argv, { input, signal }) {
  const args = [
    '-n',
    kube.namespace,
    'exec',
    '-i',
    where.pod,
    '-c',
    where.container,
    '--',
    ...argv,
  ];
  const child = spawn('kubectl', args, { stdio: ['pipe', 'pipe', 'inherit'], signal });
  const failure = new Promise<string | undefined>((resolve) => {
    child.once('error', ({ message }) => resolve(`running kubectl failed: ${message}`));
    child.once('close', (code) => resolve(code === 0 ? undefined : 'see the error above'));
  });
  child.stdin.on('error', () => undefined).end(input);
  yield* child.stdout;
  return await failure;
};

/** Restores on a temporary server in the backup pod, which has the credentials and the disk space. */
export const exporterAt = ({ namespace }: Where): Exporter =>
  async function* (request, signal) {
    const kube = new Kube(namespace);
    await requireBackups(kube);
    const exec = hasKubectl() ? kubectlExec : streamedExec;
    const options = { input: JSON.stringify(request), signal };
    const reason = yield* exec(kube, BACKUP_CONTAINER, execCommandOf('export-backup'), options);
    signal.throwIfAborted();
    if (reason !== undefined)
      throw new Problem(
        `Reading the backup in the pod ${BACKUP_CONTAINER.pod} failed: ${reason}. Nothing was restored.`,
        { code: 'RESTORE_FAILED' },
      );
  };
