import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { cpus } from 'node:os';

const TICKS_PER_SECOND = 100;

/** The CPU time that this machine has used, which includes the pods of a local cluster. */
export const machineCpuSeconds = (): number =>
  cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0) /
  1000;

interface ProcessTime {
  readonly pid: number;
  readonly parent: number;
  /** Includes the child processes that have exited. */
  readonly cpuSeconds: number;
}

function statOf(file: string): readonly ProcessTime[] {
  try {
    const text = readFileSync(file, 'utf8');
    const fields = text
      .slice(text.lastIndexOf(')') + 2)
      .split(' ')
      .map(Number);
    // utime, stime, cutime and cstime in proc(5).
    const ticks = fields.slice(11, 15).reduce((a, b) => a + b);
    return [
      { pid: Number.parseInt(text), parent: fields[1] ?? 0, cpuSeconds: ticks / TICKS_PER_SECOND },
    ];
  } catch {
    // The process has exited, and its parent has its time.
    return [];
  }
}

/** A running process and its descendants. Empty except on Linux. */
export function processTree(root: number): readonly ProcessTime[] {
  const pids = existsSync('/proc') ? readdirSync('/proc').filter((name) => /^\d/.test(name)) : [];
  const all = pids.flatMap((pid) => statOf(`/proc/${pid}/stat`));
  const tree = all.filter(({ pid }) => pid === root);
  for (const { pid } of tree) tree.push(...all.filter(({ parent }) => parent === pid));
  return tree;
}

export const treeCpuSeconds = (root: number): number =>
  processTree(root).reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0);

/**
 * A process that outlives its parent, as when a test kills a stack, takes its CPU time out of the
 * tree. This adds up those losses from one sample a second.
 * @returns a function that stops sampling, and corrects the tree's final CPU time
 */
export function watchOrphans(root: number): (finalSeconds: number) => number {
  let [last, lost] = [0, 0];
  const timer = setInterval(() => {
    const now = treeCpuSeconds(root);
    if (now === 0) return;
    lost += Math.max(0, last - now);
    last = now;
  }, 1000);
  return (final) => {
    clearInterval(timer);
    return lost + Math.max(last, final);
  };
}
