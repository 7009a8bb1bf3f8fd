import {
  LABELS,
  labelSelector,
  LEASE,
  WORKLOADS,
  type Workload,
} from '../../../common/deployment/kubernetes.ts';
import type { OperatorResponse, OperatorCommand } from '../../../common/deployment/operator-api.ts';
import { NotRunningError, Problem } from '../../../common/errors/problem.ts';
import { ApiError } from '../../../common/kubernetes-client/api.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { execCommandOf } from '../../../common/upgrades/pod-commands.ts';
import { componentOf, isOver, type Pod } from '../objects.ts';

/* Finds an installation's pods, and sends commands to the programs in them. */

export const CHECK_STATUS = 'Check npx holdfast --target kubernetes status, then retry';

/** The error for a namespace without a running installation. */
export const notRunning = ({ namespace }: Kube): NotRunningError =>
  new NotRunningError(
    `holdfast is not running in the namespace ${namespace} of the current kubectl context. ` +
      'Install it (see docs/guides/kubernetes.md), or choose another namespace with --namespace. ' +
      `If Helm has just installed it, check kubectl -n ${namespace} get holdfast -o wide.`,
  );

/** The error for a namespace that lacks an object of every installation. */
export const notInstalled = ({ namespace }: Kube): NotRunningError =>
  new NotRunningError(
    `holdfast is not installed in the namespace ${namespace} of the current kubectl context. ` +
      'Install it, or choose another namespace with --namespace.',
  );

/** The pods of one workload or of all, including those that are terminating. */
export const listPods = async (kube: Kube, workload?: Workload): Promise<readonly Pod[]> =>
  (await kube.list('pods', labelSelector(workload))).filter((pod) => !isOver(pod));

/** All pods of the installation. @throws NotRunningError when there are none */
export async function podsIn(kube: Kube): Promise<readonly Pod[]> {
  const pods = await listPods(kube);
  if (pods.length === 0) throw notRunning(kube);
  return pods;
}

export const primaryIn = async (kube: Kube): Promise<Pod | undefined> =>
  (await podsIn(kube)).find(({ metadata }) => metadata.labels?.[LABELS.role] === 'primary');

/** The name of the leading operator's pod; empty while there is none. */
export const leaderIn = async (kube: Kube): Promise<string> =>
  (await kube.find('leases', LEASE))?.spec.holderIdentity?.split('_')[0] ?? '';

/** Sends a request to the leading operator, which accepts commands only from within its pod. */
export async function queryOperator<T>(
  kube: Kube,
  { path, body, timeoutMs }: OperatorCommand,
): Promise<T> {
  const pod = await leaderIn(kube);
  if (pod === '') {
    await podsIn(kube);
    throw new Problem(`No operator pod is currently the leader. ${CHECK_STATUS}.`, {
      code: 'UNAVAILABLE',
    });
  }
  const argv = execCommandOf('operator-command', path);
  if (body !== undefined) argv.push(JSON.stringify(body));
  const where = { pod, container: WORKLOADS.operator };
  return JSON.parse(await kube.exec(where, argv, { timeoutMs: timeoutMs })) as T;
}

/**
 * Sends a command, such as a switchover, to the active operator.
 * @throws Problem with the operator's reason if it refuses
 */
export async function sendToOperator(
  kube: Kube,
  command: OperatorCommand,
): Promise<OperatorResponse> {
  try {
    const { ok, ...response } = await queryOperator<OperatorResponse & { ok: boolean }>(
      kube,
      command,
    );
    if (!ok) throw new Problem(response.text, { code: 'OPERATION_REFUSED' });
    return response;
  } catch (cause) {
    if (!(cause instanceof ApiError)) throw cause;
    const text = `${cause.message}\nThe operator may have received the command. ${CHECK_STATUS} if it has not.`;
    throw new Problem(text, { code: cause.code, cause });
  }
}

export const BACKUP_CONTAINER = { pod: `${WORKLOADS.backup}-0`, container: WORKLOADS.backup };

export function backupArgv(command: string, options: object): readonly string[] {
  return execCommandOf('backup-command', command, JSON.stringify(options));
}

export const hasBackups = (pods: readonly Pod[]): boolean =>
  pods.some((pod) => componentOf(pod) === WORKLOADS.backup);

/** All pods of the installation. @throws Problem if it has no backup pod */
export async function requireBackups(kube: Kube): Promise<readonly Pod[]> {
  const pods = await podsIn(kube);
  if (!hasBackups(pods)) {
    throw new Problem(
      `The namespace ${kube.namespace} has no backup pod. If backup.enabled is false in ` +
        'holdfast.yaml or the Helm values, remove that, and apply it. Otherwise run npx holdfast doctor.',
      { code: 'BACKUP_NOT_CONFIGURED' },
    );
  }
  return pods;
}
