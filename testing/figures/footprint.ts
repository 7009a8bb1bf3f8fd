import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../common/errors/problem.ts';
import { cpuMsOf, groupMembers } from '../../common/system/processes.ts';
import { EXIT, print } from '../../common/terminal/command.ts';
import { requireRunning, requireStatus } from '../../platform/local/commands/running.ts';

interface Options {
  readonly data: string;
  readonly seconds: number;
  readonly json?: boolean;
}

const MEBI = 1024 * 1024;

/** `npm run footprint`: prints the memory and CPU usage of each process of a running stack. */
export async function footprint({
  data: dataDir,
  seconds,
  json = false,
}: Options): Promise<number> {
  const measured = await measureFootprint(dataDir, seconds * 1000);
  if (json) {
    print(JSON.stringify(measured, undefined, 2));
    return EXIT.ok;
  }
  const all = {
    name: 'all',
    pssBytes: sum(measured.map(({ pssBytes }) => pssBytes)),
    cpu: sum(measured.map(({ cpu }) => cpu)),
  };
  const width = Math.max(12, ...measured.map(({ name }) => name.length));
  for (const { name, pssBytes, cpu } of [...measured, all]) {
    const memory = `${(pssBytes / MEBI).toFixed(0).padStart(6)} MiB`;
    print(`${name.padEnd(width)} ${memory} ${(cpu * 100).toFixed(1).padStart(7)} % of a core`);
  }
  return EXIT.ok;
}

/** The memory and CPU usage of a process group. */
export interface Footprint {
  readonly name: string;
  readonly kind: string;
  /**
   * The proportional set size (PSS) in bytes, which splits shared memory among its users. See
   * proc(5).
   */
  readonly pssBytes: number;
  /** CPU usage in cores: 1 is one fully used core. */
  readonly cpu: number;
}

/**
 * Measures the resource usage of each process group of a running stack. Requires Linux.
 * @param durationMs the interval over which CPU time is measured
 */
export async function measureFootprint(
  dataDir: string,
  durationMs: number,
): Promise<readonly Footprint[]> {
  if (process.platform !== 'linux') {
    throw new Problem(
      'Measuring the footprint requires Linux, because it reads memory usage from /proc.',
      { code: 'UNSUPPORTED_PLATFORM' },
    );
  }
  const { supervisor } = requireRunning(dataDir);
  const { processes: own, shards = [] } = await requireStatus(dataDir);
  const processes = [...own];
  for (const { shard, dataDir: directory = dataDir } of shards.slice(1)) {
    for (const one of (await requireStatus(directory)).processes)
      processes.push({ ...one, name: `shard-${shard}/${one.name}` });
  }
  const groups = [
    ...processes.flatMap(({ name, kind, pid }) => (pid === null ? [] : [{ name, kind, pid }])),
    { name: 'supervisor', kind: 'supervisor', pid: supervisor.pid },
  ];
  // Include `pid` itself as well as its process group, because a supervisor that npm started has no
  // process group of its own.
  const members = groups.map(({ pid }) => [
    ...new Set([pid, ...groupMembers(pid).map((member) => member.pid)]),
  ]);
  const before = members.map((pids) => sum(pids.map(cpuMsOf)));
  const fromMs = performance.now();
  await sleep(durationMs);
  const tookMs = performance.now() - fromMs;
  return groups.map(({ name, kind }, index) => {
    const pids = members[index] ?? [];
    const usedMs = sum(pids.map(cpuMsOf)) - (before[index] ?? 0);
    return { name, kind, pssBytes: sum(pids.map(pssOf)), cpu: usedMs / tookMs };
  });
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

/** The proportional set size (PSS) of a process, in bytes. */
function pssOf(pid: number): number {
  try {
    const text = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8');
    return Number(/^Pss:\s+(\d+) kB$/m.exec(text)?.[1] ?? 0) * 1024;
  } catch {
    return 0;
  }
}
