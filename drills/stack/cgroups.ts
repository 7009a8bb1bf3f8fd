import { readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Moves a process, unless it has exited. @param group the cgroup's directory */
export function moveToCgroup(pid: number, group: string): void {
  try {
    writeFileSync(join(group, 'cgroup.procs'), String(pid));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

const pidsIn = (group: string): readonly number[] =>
  readFileSync(join(group, 'cgroup.procs'), 'utf8').split('\n').filter(Boolean).map(Number);

/** Moves the processes of a cgroup to `successor`, and removes it. */
export function removeCgroup(group: string, successor: string): void {
  while (pidsIn(group).length > 0) for (const pid of pidsIn(group)) moveToCgroup(pid, successor);
  rmdirSync(group);
}
