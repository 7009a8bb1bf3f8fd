import { readFileSync } from 'node:fs';
import { commandLine } from '../../../common/system/processes.ts';
import { processTree } from '../../runner/cpu.ts';

/* Measures the memory and CPU time of all processes that the benchmark has started. Linux only. */

/** The highest RSS that a process has had, in MB; undefined when it has exited. */
export function peakRss(pid: number): number | undefined {
  try {
    const [, kibibytes] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
    return kibibytes === undefined ? undefined : (Number(kibibytes) * 1024) / 1e6;
  } catch {
    return undefined;
  }
}

/** The CPU time so far of the processes whose command line matches. */
export const cpuSecondsOf = (pattern: RegExp): number =>
  processTree(process.pid)
    .filter(({ pid }) => pattern.test(commandLine(pid)))
    .reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0);

/** The short-lived processes of backups and restores, by their command lines. */
const TRANSIENT = {
  'the restore command': /main\.ts restore /,
  restic: /\/restic /,
  mysqlbinlog: /\/mysqlbinlog /,
  'the temporary mysqld': /private-mysqld/,
};

/** Updates `peaks` (peak RSS in MB by kind of short-lived process) from the running processes. */
export function noteTransientPeaks(peaks: Map<string, number>): void {
  for (const { pid } of processTree(process.pid)) {
    const line = commandLine(pid);
    const [name] = Object.entries(TRANSIENT).find(([, pattern]) => pattern.test(line)) ?? [];
    if (name !== undefined) peaks.set(name, Math.max(peaks.get(name) ?? 0, peakRss(pid) ?? 0));
  }
}
