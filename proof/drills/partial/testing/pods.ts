import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { Duplex } from 'node:stream';
import type { Pod } from '../../../../platform/kubernetes/objects.ts';

/* Reaches into the pods of nodes that run on this machine, even while a node is cut off. */

/** Finds a process of a pod, by the pod's UID in the source of a mount. */
export function pidIn(uid: string): number {
  const mount = new RegExp(`${uid}/containers/\\S+ /dev/termination-log `);
  const pids = globSync('/proc/[0-9]*/mountinfo').flatMap((file) => {
    try {
      return mount.test(readFileSync(file, 'utf8')) ? [Number(file.split('/')[2])] : [];
    } catch {
      // The process has exited.
      return [];
    }
  });
  return (
    pids.toSorted((a, b) => a - b)[0] ?? assert.fail(`No process of the pod ${uid} is visible`)
  );
}

/** The arguments of `nsenter` that run a script in a pod's network namespace. */
const inside = ({ metadata }: Pod, script: string): string[] => [
  `--target=${pidIn(metadata.uid)}`,
  '--net',
  process.execPath,
  '-e',
  script,
];

/** Connects to a port on a pod's loopback interface, until the signal aborts. */
export function connectInside(pod: Pod, port: number, signal: AbortSignal): Duplex {
  const script = `process.stdin.pipe(net.connect(${port}, '127.0.0.1').on('close', () => process.exit())).pipe(process.stdout)`;
  const child = spawn('nsenter', inside(pod, script), { signal }).on('error', () => undefined);
  return Duplex.from({ readable: child.stdout, writable: child.stdin });
}

/** The HTTP status of a request on a pod's loopback interface. */
export function statusInside(pod: Pod, port: number, path: string): number {
  const script = `fetch('http://127.0.0.1:${port}${path}').then(({ status }) => console.log(String(status)))`;
  return Number(
    execFileSync('nsenter', inside(pod, script), { encoding: 'utf8', timeout: 30_000 }),
  );
}
