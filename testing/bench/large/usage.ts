import { readFileSync, readdirSync } from 'node:fs';
import { commandLine } from '../../../common/system/processes.ts';

/* Measures the memory and CPU time of all processes that the benchmark has started. Linux only. */

const TICKS_PER_SECOND = 100;

function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    // The process has exited.
    return '';
  }
}

/** The highest RSS that a process has had, in MB; undefined when it has exited. */
export function peakRss(pid: number): number | undefined {
  const [, kibibytes] = /VmHWM:\s+(\d+)/.exec(procFile(pid, 'status')) ?? [];
  return kibibytes === undefined ? undefined : (Number(kibibytes) * 1024) / 1e6;
}

interface Descendant {
  readonly pid: number;
  /** CPU time in clock ticks, including child processes that have exited. */
  readonly ticks: number;
}

/** This process and its descendants. */
function processTree(): readonly Descendant[] {
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  const all = pids.map((pid) => {
    const stat = procFile(pid, 'stat');
    const fields = stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .map(Number);
    const ticks = fields.slice(11, 15).reduce((sum, one) => sum + one, 0);
    return { pid, parent: fields[1], ticks };
  });
  const children = Map.groupBy(all, ({ parent }) => parent);
  const tree = all.filter(({ pid }) => pid === process.pid);
  for (const { pid } of tree) tree.push(...(children.get(pid) ?? []));
  return tree;
}

/** The CPU time so far of the processes whose command line matches. */
export const cpuSecondsOf = (pattern: RegExp): number =>
  processTree()
    .filter(({ pid }) => pattern.test(commandLine(pid)))
    .reduce((sum, { ticks }) => sum + ticks, 0) / TICKS_PER_SECOND;

/** The short-lived processes of backups and restores, by their command lines. */
const TRANSIENT = {
  'the restore command': /main\.ts restore /,
  restic: /\/restic /,
  mysqlbinlog: /\/mysqlbinlog /,
  'the temporary mysqld': /private-mysqld/,
};

/** Updates `peaks` (peak RSS in MB by kind of short-lived process) from the running processes. */
export function noteTransientPeaks(peaks: Map<string, number>): void {
  for (const { pid } of processTree()) {
    const line = commandLine(pid);
    const [name] = Object.entries(TRANSIENT).find(([, pattern]) => pattern.test(line)) ?? [];
    if (name !== undefined) peaks.set(name, Math.max(peaks.get(name) ?? 0, peakRss(pid) ?? 0));
  }
}
