import type { Kube } from '../../../common/kubernetes-client/client.ts';

/** Identifies a server process inside a pod, so that a signal can be sent to it. */
export interface Server {
  readonly container: string;
  /** A shell pattern that matches argv[0] of the server's process. */
  readonly process: string;
}

/** Every kind of server, with its container. */
export const SERVERS = {
  mysql: { container: 'mysql', process: 'mysqld|*/mysqld' },
  redis: { container: 'redis', process: '*redis-server*:6379*' },
  sentinel: { container: 'sentinel', process: '*redis*:26379*' },
  web: { container: 'web', process: 'node|*/node' },
  edge: { container: 'edge', process: 'nginx:*' },
  gateway: { container: 'gateway', process: 'node|*/node' },
  operator: { container: 'operator', process: 'node|*/node' },
} as const satisfies Readonly<Record<string, Server>>;

/**
 * A script that collects in $found the PIDs whose argv[0] matches the pattern. The containers have
 * no ps or pkill.
 */
const find = (pattern: string): string => `found=
for one in /proc/[0-9]*; do
  first=$(tr '\\0' '\\n' 2>/dev/null <"$one/cmdline" | head -n 1)
  case $first in ${pattern}) found="$found \${one#/proc/}" ;; esac
done
[ -n "$found" ] || { echo 'No such process runs here.' >&2; exit 1; }
`;

/** A script that prints the PIDs of the matching processes. */
export const findScript = (pattern: string): string => `${find(pattern)}echo $found`;

/** A script that signals the matching processes, and prints the Unix time in milliseconds. */
export const signalScript = (pattern: string, signal: 'KILL' | 'STOP' | 'CONT'): string =>
  `${find(pattern)}date +%s%3N; kill -${signal} $found`;

/** Runs {@link signalScript} in a pod. */
export async function signalServer(
  kube: Kube,
  pod: string,
  { container, process }: Server,
  signal: 'KILL' | 'STOP' | 'CONT',
): Promise<void> {
  await kube.exec({ pod, container }, signalScript(process, signal)).catch((error: Error) => {
    // Ignores exit code 137 after SIGKILL: killing the server can stop its container, and this
    // shell with it.
    if (signal !== 'KILL' || !/\b137\b/.test(error.message)) throw error;
  });
}

/** A script that kills the matching processes. */
export const killScript = (pattern: string): string => signalScript(pattern, 'KILL');

/**
 * A script that kills the matching processes after a delay. The script returns immediately and
 * leaves the kill to a background job, because kubectl may lose its connection during the delay.
 */
export const delayedKillScript = (pattern: string, afterS: number): string =>
  `${find(pattern)}(sleep ${afterS}; kill -9 $found) </dev/null >/dev/null 2>&1 &`;
