import type { V1ContainerStatus } from '@kubernetes/client-node';
import { WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { ProcessStatus } from '../../status/process.ts';
import { wasOomKilled } from '../objects.ts';
import { findScript, SERVERS } from './processes.ts';

/** The pod's entrypoint keeps mysqld stopped while this file exists. */
export const PAUSE_FILE = '/var/lib/mysql/paused';

/** The StatefulSet's annotation that names a paused member, in JSON: see installation/pause.ts. */
export const PAUSED = 'holdfast/mysql-paused-member';

/** The member for which rollouts are held. It is paused, or has only just been resumed. */
export async function heldFor(kube: Kube): Promise<string | undefined> {
  const json = (await kube.find('statefulSets', WORKLOADS.mysql))?.metadata.annotations?.[PAUSED];
  return json === undefined ? undefined : (JSON.parse(json) as string);
}

/** The pod's entrypoint (charts-ts/scripts/mysql.sh) writes `log` and `problem`. The log has only the latest run. */
const IN_POD: Readonly<Record<'log' | 'pause' | 'problem' | 'process', string>> = {
  log: '/tmp/mysqld.log',
  pause: PAUSE_FILE,
  problem: '/run/mysqld/problem',
  process: SERVERS.mysql.process,
};

/**
 * Prints two lines in a MySQL container. The first has the phase and the file I/O of a mysqld that
 * is starting or shutting down, or is `paused`, or else `-`.
 * The second says why mysqld keeps failing.
 */
export const readMemberState = ({
  log,
  pause,
  problem,
  process,
} = IN_POD): string => `phase=starting line=-
if grep -q -a 'ready for connections' ${log}; then phase=; fi
if grep -q -a -E 'Received (SHUTDOWN|RESTART) from' ${log}; then phase=stopping; fi
pids() (
${findScript(process)}
)
[ -z "$phase" ] || for pid in $(pids); do
  bytes=0
  while read -r counter value; do
    case $counter in [rw]char:) bytes=$((bytes + value)) ;; esac
  done <"/proc/$pid/io" && line="$phase $bytes"
done 2>/dev/null
if [ -e ${pause} ] && [ -z "$(pids 2>/dev/null)" ]; then line=paused; fi
echo "$line"
cat ${problem} 2>/dev/null || true`;

/**
 * Parses the output of {@link readMemberState}.
 * @param output empty if the pod cannot be read, as after a node drain
 * @param isHeld whether the StatefulSet names this member as paused, which then decides
 */
export function memberStateIn(
  output: string,
  isHeld = false,
): Pick<ProcessStatus, 'problem' | 'progress' | 'isPaused'> {
  if (output === '' ? isHeld : output.startsWith('paused')) return { isPaused: true };
  const [first = '', ...rest] = output.split('\n');
  const [phase, bytes] = first.split(' ');
  const problem = rest.join('\n').trim();
  const hasProgress = phase === 'starting' || phase === 'stopping';
  return {
    ...(problem !== '' && { problem }),
    ...(hasProgress && { progress: { phase, ioBytes: Number(bytes) } }),
  };
}

/** Reports a container that is down after an OOM kill. With cgroup v2, no script in it survives one. */
export function oomProblemOf(
  containers: readonly V1ContainerStatus[] = [],
): Pick<ProcessStatus, 'problem'> {
  const killed = containers.find((one) => !one.ready && wasOomKilled(one));
  if (killed === undefined) return {};
  return {
    problem: `ran out of memory: its container ${killed.name} was OOM-killed. holdfast doctor names the setting to raise.`,
  };
}
