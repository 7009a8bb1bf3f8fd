import { readFileSync } from 'node:fs';
import type { Topology } from './cluster.ts';

/** RSS counts shared pages, such as those of the Node.js executable, in full. PSS divides them. */
export type MemoryMeasure = 'Rss' | 'Pss';

function megabytesOf(pid: number | undefined, measure: MemoryMeasure): number {
  if (pid === undefined) return 0;
  const text = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8');
  return (Number(new RegExp(`^${measure}: +(\\d+) kB$`, 'm').exec(text)?.[1]) * 1024) / 1e6;
}

/** The memory of the largest member, including its sync proxy, in MB. Linux only. */
export const memberMegabytes = ({ primary, replicas }: Topology, measure: MemoryMeasure): number =>
  Math.max(
    ...[primary, ...replicas].map(
      ({ pid, syncProxyPid }) => megabytesOf(pid, measure) + megabytesOf(syncProxyPid, measure),
    ),
  );
