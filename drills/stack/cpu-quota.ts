import { existsSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Problem } from '../../common/errors/problem.ts';
import { groupMembers } from '../../common/system/processes.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { runningRecord } from '../../platform/local/supervisor/record.ts';
import { moveToCgroup, removeCgroup } from './cgroups.ts';

/** The kernel's default period for CPU quotas. */
const PERIOD_US = 100_000;
const V1 = { root: '/sys/fs/cgroup/cpu', quota: 'cpu.cfs_quota_us', line: /[:,]cpu(?:,.*)?:(.*)/ };
const V2 = { root: '/sys/fs/cgroup', quota: 'cpu.max', line: /^0::(.*)/m };
const { root, quota, line } = existsSync(join(V1.root, V1.quota)) ? V1 : V2;

/** Returns a missing prerequisite for {@link limitCpu} on this machine, if any. */
export function missingForQuota(): string | undefined {
  const missing = 'root on Linux, and a writable cgroup with the CPU controller';
  try {
    const group = mkdtempSync(join(root, 'holdfast-'));
    const hasQuota = existsSync(join(group, quota));
    rmdirSync(group);
    return hasQuota ? undefined : missing;
  } catch {
    return missing;
  }
}

/**
 * Limits a running stack, including processes that it starts later, to a total of `cpus` CPUs until
 * the result is disposed.
 */
export function limitCpu(dataDir: string, cpus: number): Disposable {
  const missing = missingForQuota();
  const record = runningRecord(pathsIn(dataDir).record);
  if (missing !== undefined || record === undefined)
    throw new Problem(`This drill requires ${missing ?? 'a running stack'}.`);
  const { supervisor, processes } = record;
  const path = line.exec(readFileSync(`/proc/${supervisor.pid}/cgroup`, 'utf8'))?.[1] ?? '';
  // Fall back to the root of the cgroup mount if the path does not exist. In a container, that root
  // can be the container's own cgroup.
  const original = existsSync(join(root, path)) ? join(root, path) : root;
  const group = mkdtempSync(join(root, 'holdfast-'));
  using cleanup = new DisposableStack();
  cleanup.defer(() => removeCgroup(group, original));
  writeFileSync(join(group, quota), String(Math.round(cpus * PERIOD_US)));
  for (const { pid } of [supervisor, ...processes.flatMap((one) => groupMembers(one.pid))])
    moveToCgroup(pid, group);
  return cleanup.move();
}
