import type { V1ContainerStatus } from '@kubernetes/client-node';
import type { ProcessStatus } from '../../status/process.ts';
import { wasOomKilled } from '../objects.ts';
import { findScript, SERVERS } from './processes.ts';

/** The pod's entrypoint (charts-ts/scripts/mysql.sh) writes both files. The log has only the latest run. */
const IN_POD: Readonly<Record<'log' | 'problem' | 'process', string>> = {
  log: '/tmp/mysqld.log',
  problem: '/run/mysqld/problem',
  process: SERVERS.mysql.process,
};

/**
 * Prints two lines in a MySQL container. The first has the phase and the file I/O of a mysqld that
 * is starting or shutting down, and is otherwise `-`. The second says why mysqld keeps failing.
 */
export const readMemberState = ({
  log,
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
echo "$line"
cat ${problem} 2>/dev/null || true`;

/** Parses the output of {@link readMemberState}. */
export function memberStateIn(output: string): Pick<ProcessStatus, 'problem' | 'progress'> {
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
