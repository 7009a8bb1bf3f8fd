import type { V1StatefulSet } from '@kubernetes/client-node';
import { until } from '../../common/async/wait.ts';
import { LABELS, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { Problem } from '../../common/errors/problem.ts';
import type { Kube } from '../../common/kubernetes-client/client.ts';
import { optionProblems, VALIDATION } from '../../common/servers/mysql/options.ts';
import { versionOf } from '../../common/servers/programs/version.ts';

const POD = 'mysql-upgrade-check';
const PROBE_LABEL = `holdfast/${POD}`;
const LOG_LINES = 10_000;
/** The timeout is long, because the image may have to be pulled. */
const TIMEOUT_MS = 600_000;
const NO_IMAGE = new Set(['ImagePullBackOff', 'ErrImageNeverPull', 'InvalidImageName']);

const SCRIPT = `mysqld --version || exit
printf '%s%s' "$1" "$MYSQL_OPTIONS" >/tmp/my.cnf && shift && mkdir /tmp/data &&
  mysqld --defaults-file=/tmp/my.cnf --datadir=/tmp/data "$@"`;

/** Drops holdfast's own keys, by which Services and the operator would take the pod for a member. */
const usersKeys = (all: Record<string, string> = {}): Record<string, string> =>
  Object.fromEntries(
    Object.entries(all).filter(
      ([key]) => key !== LABELS.name && key !== LABELS.component && !key.startsWith('holdfast/'),
    ),
  );

/**
 * A temporary pod for testing a MySQL image. It has a member's mysqld options, user, scheduling
 * constraints and `pods` metadata, but none of its volumes.
 */
export function probePod({ spec }: V1StatefulSet, image: string): object {
  const member = spec?.template.spec;
  const container = member?.containers.find(({ name }) => name === WORKLOADS.mysql);
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      generateName: `${POD}-`,
      labels: { ...usersKeys(spec?.template.metadata?.labels), [PROBE_LABEL]: 'yes' },
      annotations: usersKeys(spec?.template.metadata?.annotations),
    },
    spec: {
      restartPolicy: 'Never',
      automountServiceAccountToken: false,
      terminationGracePeriodSeconds: 1,
      serviceAccountName: member?.serviceAccountName,
      securityContext: member?.securityContext,
      imagePullSecrets: member?.imagePullSecrets,
      nodeSelector: member?.nodeSelector,
      tolerations: member?.tolerations,
      containers: [
        {
          name: WORKLOADS.mysql,
          image,
          imagePullPolicy: container?.imagePullPolicy,
          securityContext: container?.securityContext,
          command: ['sh', '-c', SCRIPT, 'sh', VALIDATION.base, ...VALIDATION.args],
          env: container?.env?.filter(({ name }) => name === 'MYSQL_OPTIONS'),
          resources: { requests: { cpu: '10m', memory: '64Mi' }, limits: { memory: '512Mi' } },
          volumeMounts: [{ name: 'tmp', mountPath: '/tmp' }],
        },
      ],
      volumes: [{ name: 'tmp', emptyDir: {} }],
    },
  };
}

/**
 * Runs an image in a temporary pod, to read its MySQL version and validate `mysql.config` with it.
 * @throws Problem if the image cannot be pulled, or contains no MySQL
 */
export async function probeImage(
  kube: Kube,
  members: V1StatefulSet,
  image: string,
  remedy = 'Name another with --to.',
): Promise<{ readonly version: string; readonly problems: readonly string[] }> {
  // Delete probe pods that a killed command left behind. Keep recent pods, which may belong to a
  // concurrent command.
  for (const { metadata } of await kube.list('pods', PROBE_LABEL)) {
    const ageMs = Date.now() - new Date(metadata.creationTimestamp ?? 0).getTime();
    if (ageMs > TIMEOUT_MS) await kube.delete('pods', metadata.name);
  }
  const pod = (await kube.create('pods', probePod(members, image))).metadata.name;
  try {
    const failure = await ended(kube, pod);
    const output =
      failure === '' ? await kube.log({ pod, container: WORKLOADS.mysql }, LOG_LINES) : failure;
    const version = versionOf('mysql', output.split('\n')[0] ?? '');
    if (version !== undefined) return { version, problems: optionProblems(output, version) };
    throw new Problem(
      `The image ${image} does not run MySQL: ${output.trim().slice(0, 300)}\n${remedy}`,
      { code: 'PROGRAM_MISSING' },
    );
  } finally {
    await kube.delete('pods', pod);
  }
}

/**
 * Waits for the probe pod to finish.
 * @returns why the pod's container cannot run, or '' when it has run
 */
async function ended(kube: Kube, pod: string): Promise<string> {
  const wait = { what: `The pod ${pod}`, timeoutMs: TIMEOUT_MS, everyMs: 500 };
  return await until(wait, async () => {
    const { status } = await kube.get('pods', pod);
    if (status.phase === 'Succeeded' || status.phase === 'Failed') return '';
    const { reason = '', message = reason } = status.containerStatuses?.[0]?.state?.waiting ?? {};
    return NO_IMAGE.has(reason) ? message : null;
  }).catch((cause: unknown) => {
    const text = `${(cause as Error).message} Check kubectl -n ${kube.namespace} get events.`;
    throw new Problem(text, { code: 'UNAVAILABLE', cause });
  });
}
