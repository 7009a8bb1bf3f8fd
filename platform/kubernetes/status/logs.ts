import { WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { hasStatus } from '../../../common/kubernetes-client/api.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { attached } from '../../../common/system/run.ts';
import { EXIT, print, UsageError } from '../../../common/terminal/command.ts';
import { printableLines } from '../../../common/terminal/printable.ts';
import { withReadableTimes } from '../../log-times.ts';
import { hasKubectl } from '../access/attach.ts';
import { leaderIn, podsIn } from '../access/in-pods.ts';
import { podsOf, type Pod } from '../objects.ts';

const LOG_LINES = '100';
/** By default, kubectl follows at most five containers. A restored MySQL pod has more. */
const FOLLOW = ['--follow', '--max-log-requests=20'];
const READ_MS = 30_000;
/** The response for a container that has not started yet. */
const BAD_REQUEST = 400;

interface Options {
  readonly follow?: boolean;
  readonly since?: number;
}

async function podNamed(kube: Kube, wanted: string | undefined): Promise<Pod> {
  const pods = await podsIn(kube);
  let name = wanted;
  if (wanted === WORKLOADS.operator) name = await leaderIn(kube);
  if (wanted === WORKLOADS.backup) name = podsOf(pods, wanted)[0]?.metadata.name;
  if (wanted === 'follower') name = podsOf(pods, WORKLOADS.maintenance)[0]?.metadata.name;
  const pod = pods.find(({ metadata }) => metadata.name === name);
  if (pod !== undefined) return pod;
  const names = pods.map(({ metadata }) => metadata.name);
  throw new UsageError(`Specify which log to show: ${names.join(', ')}.`);
}

async function printLogs(kube: Kube, { metadata, spec }: Pod, sinceTime?: string): Promise<void> {
  for (const { name } of [...(spec.initContainers ?? []), ...spec.containers]) {
    const lines = sinceTime === undefined ? { tailLines: LOG_LINES } : { sinceTime };
    const query = new URLSearchParams({ container: name, ...lines }).toString();
    const path = `${kube.paths.pods(metadata.name)}/log?${query}`;
    const log = await kube.api.text({ verb: 'get', path, deadlineMs: READ_MS }).catch((error) => {
      if (hasStatus(error, BAD_REQUEST)) return '';
      throw error;
    });
    for (const line of log.split('\n').filter(Boolean))
      print(printableLines(withReadableTimes(`[pod/${metadata.name}/${name}] ${line}`)));
  }
}

/** Prints the logs of a pod's containers. @returns the exit code */
export async function logs(
  kube: Kube,
  wanted: string | undefined,
  { follow = false, since }: Options,
): Promise<number> {
  const pod = await podNamed(kube, wanted);
  const sinceTime = since === undefined ? undefined : new Date(since).toISOString();
  const kubectl = ['kubectl', '-n', kube.namespace, 'logs', pod.metadata.name, '--all-containers'];
  if (hasKubectl()) {
    const lines = sinceTime ? ['--tail=-1', `--since-time=${sinceTime}`] : [`--tail=${LOG_LINES}`];
    const argv = [...kubectl, '--prefix', ...lines, ...(follow ? FOLLOW : [])];
    return await attached(argv, {}, withReadableTimes);
  }
  // Kubernetes does not end a command whose caller has gone, so this one would stay in the pod.
  if (follow)
    throw new UsageError(
      `--follow is not available in the container image. Run ${[...kubectl, ...FOLLOW].join(' ')}`,
    );
  await printLogs(kube, pod, sinceTime);
  return EXIT.ok;
}
