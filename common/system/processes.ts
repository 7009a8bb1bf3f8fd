import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { watchIo } from './io-progress.ts';

/** Identifies a process uniquely, even if its PID is later reused. */
export interface Identity {
  readonly pid: number;
  /** The start time: the boot ID and clock tick on Linux, and the time from `ps` elsewhere. */
  readonly born: string;
}

interface Stat {
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly startTick: string;
  /** CPU time, in hundredths of a second. */
  readonly cpuTicks: number;
}

const TICK_MS = 10;
const bootId = (): string => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();

function readOrNothing(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    // The process has ended, or belongs to another user.
    return undefined;
  }
}

function linuxStat(pid: number | `${number}/task/${string}`): Stat | undefined {
  const text = readOrNothing(`/proc/${pid}/stat`);
  if (text === undefined) return undefined;
  // Split after the last `)`, because the parenthesized program name may contain spaces and
  // parentheses.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [state = '', parent, group] = fields;
  return {
    state,
    parent: Number(parent),
    group: Number(group),
    startTick: fields[19] ?? '',
    cpuTicks: Number(fields[11]) + Number(fields[12]),
  };
}

function ps(...args: readonly string[]): string {
  const env = { ...process.env, LC_ALL: 'C' };
  return spawnSync('ps', args, { encoding: 'utf8', timeout: 5000, env }).stdout ?? '';
}

/** Columns of `ps` for one process; undefined when there is no such process. */
function psColumns(pid: number, columns: string): string | undefined {
  const text = ps('-o', columns, '-p', String(pid)).trim();
  return text === '' ? undefined : text;
}

const isOver = (state: string): boolean => /^[ZX]/.test(state);

/** The process that has this pid now; undefined when there is none, or only a zombie. */
export function identify(pid: number): Identity | undefined {
  if (process.platform === 'linux') {
    const stat = linuxStat(pid);
    if (stat === undefined || isOver(stat.state)) return undefined;
    return { pid, born: `${bootId()}/${stat.startTick}` };
  }
  const state = psColumns(pid, 'stat=');
  const born = psColumns(pid, 'lstart=');
  return state === undefined || born === undefined || isOver(state) ? undefined : { pid, born };
}

/** Whether a process runs, is stopped by a signal (SIGSTOP), or is gone. */
export function stateOf(pid: number): 'runs' | 'stopped' | 'gone' {
  const state = process.platform === 'linux' ? linuxStat(pid)?.state : psColumns(pid, 'stat=');
  if (state === undefined || state === '' || isOver(state)) return 'gone';
  return state.startsWith('T') ? 'stopped' : 'runs';
}

/** Whether a process is still running. False if another process has reused its PID. */
export const isAlive = (identity: Identity): boolean =>
  identify(identity.pid)?.born === identity.born;

/** The pid of a process's parent; undefined when there is no such process. */
export function parentOf(pid: number): number | undefined {
  if (process.platform === 'linux') return linuxStat(pid)?.parent;
  const text = psColumns(pid, 'ppid=');
  return text === undefined ? undefined : Number(text);
}

/** Returns a process's space-separated command line, or an empty string if it is unknown. */
export function commandLine(pid: number): string {
  if (process.platform !== 'linux') return psColumns(pid, 'command=') ?? '';
  return (readOrNothing(`/proc/${pid}/cmdline`) ?? '').replaceAll('\0', ' ').trim();
}

/** Lists the processes in a process group with their executables, excluding zombies. */
export function groupMembers(group: number): readonly { pid: number; program: string }[] {
  if (process.platform !== 'linux') return groupMembersByPs(group);
  const pids = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number);
  return pids.flatMap((pid) => {
    const stat = linuxStat(pid);
    return stat?.group === group && stat.state !== 'Z' ? [{ pid, program: programOf(pid) }] : [];
  });
}

function groupMembersByPs(group: number): readonly { pid: number; program: string }[] {
  return ps('-axo', 'pid=,pgid=,stat=,ucomm=')
    .split('\n')
    .flatMap((line) => {
      const [pid, pgid, state = '', ...program] = line.trim().split(/\s+/);
      if (Number(pgid) !== group || state.startsWith('Z')) return [];
      return [{ pid: Number(pid), program: program.join(' ') }];
    });
}

/** Returns a process's CPU time in ms. Returns 0 if it has exited, or on systems without /proc. */
export const cpuMsOf = (pid: number): number => (linuxStat(pid)?.cpuTicks ?? 0) * TICK_MS;

/** The CPU usage of a process group. */
export interface CpuUse {
  /** The total CPU time since the processes started. */
  readonly usedMs: number;
  /** Whether any thread is running or waiting for a CPU. */
  readonly isRunnable: boolean;
}

function isRunnable(pid: number): boolean {
  try {
    return readdirSync(`/proc/${pid}/task`).some(
      (id) => linuxStat(`${pid}/task/${id}`)?.state === 'R',
    );
  } catch {
    // The process has ended.
    return false;
  }
}

/** Estimates a process's runnable threads from a sample of up to 250. Always 0 except on Linux. */
export function runnableThreads(pid: number): number {
  try {
    const ids = readdirSync(`/proc/${pid}/task`);
    const stride = Math.ceil(ids.length / 250);
    const sampled = ids.filter((_, index) => index % stride === 0);
    return stride * sampled.filter((id) => linuxStat(`${pid}/task/${id}`)?.state === 'R').length;
  } catch {
    // The process has ended.
    return 0;
  }
}

/** Measures a process group's CPU usage. On systems other than Linux, it always appears idle. */
export function cpuUse(group: number): CpuUse {
  const pids = process.platform === 'linux' ? groupMembers(group).map(({ pid }) => pid) : [];
  return {
    usedMs: pids.reduce((sum, pid) => sum + cpuMsOf(pid), 0),
    isRunnable: pids.some(isRunnable),
  };
}

/** The program that a process runs; empty when the process is gone. */
export function programOf(pid: number): string {
  if (process.platform !== 'linux') return psColumns(pid, 'ucomm=') ?? '';
  try {
    // Do not use the name in /proc/PID/stat, because programs such as Node change it.
    return readlinkSync(`/proc/${pid}/exe`);
  } catch {
    return '';
  }
}

/** Signals a process group, given its leader's PID. Does nothing if the group no longer exists. */
export const signalGroup = (group: number, signal: NodeJS.Signals): void => send(-group, signal);

/** Signals one process. Does nothing if it has already exited. */
export const signalProcess = (pid: number, signal: NodeJS.Signals): void => send(pid, signal);

function send(target: number, signal: NodeJS.Signals): void {
  // Reject the special targets of kill(2): 0 signals this process's own group, and -1 signals every
  // process of the user.
  if (Math.abs(target) <= 1)
    throw new RangeError(`Cannot send a signal: ${target} is not a valid process ID.`);
  try {
    process.kill(target, signal);
  } catch (error) {
    // Ignore errors that mean that the process is gone. These include EPERM, which macOS returns
    // for a group that contains only zombies.
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ESRCH' && code !== 'EPERM') throw error;
  }
}

/** Sends SIGTERM to a process, unless it has already exited. */
export const sendSigterm = async (pid: number): Promise<void> => signalProcess(pid, 'SIGTERM');

/** Options for {@link endGroup}. */
export interface Ending {
  /** The PID of the process group's leader. */
  readonly pid: number;
  /** Requests a graceful shutdown. It may fail or hang. */
  readonly ask: (pid: number) => Promise<void>;
  /** Settles when the group's leader has exited. */
  readonly ended: Promise<unknown>;
  /** The grace period between the shutdown request and SIGKILL. */
  readonly timeoutMs: number;
  /** While the process does file I/O, the grace period is renewed, up to this total. */
  readonly longestMs?: number | undefined;
  /** Called at each renewal, with the time so far. */
  readonly onSlow?: (ms: number) => void;
}

async function untilLate(
  { pid, timeoutMs, longestMs = 0, onSlow }: Ending,
  signal: AbortSignal,
): Promise<void> {
  const hasWorked = watchIo(pid);
  await sleep(timeoutMs, undefined, { signal });
  for (let ms = timeoutMs; ms < longestMs && hasWorked(); ms += timeoutMs) {
    onSlow?.(ms);
    await sleep(Math.min(timeoutMs, longestMs - ms), undefined, { signal });
  }
}

/**
 * Shuts a process down gracefully, and sends SIGKILL to its group if that fails or times out. The
 * group also gets SIGKILL after the process exits, because orphaned nginx workers would keep
 * serving.
 * @returns `refused` if it was killed because the request failed, and `killed` after a timeout
 */
export async function endGroup(ending: Ending): Promise<'ended' | 'refused' | 'killed'> {
  const { pid, ask, ended } = ending;
  const timer = new AbortController();
  const late = untilLate(ending, timer.signal).catch(() => undefined);
  const refused = ask(pid).then(
    () => new Promise<never>(() => {}),
    () => 'refused',
  );
  const first = await Promise.race([ended.then(() => 'ended'), late, refused]);
  timer.abort();
  signalGroup(pid, 'SIGKILL');
  if (first === 'ended') return 'ended';
  await ended;
  return first === 'refused' ? 'refused' : 'killed';
}
