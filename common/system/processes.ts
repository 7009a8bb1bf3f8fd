import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** A process, told apart from a later one with the same pid. */
export interface Identity {
  readonly pid: number;
  /** When it started: on Linux the boot and the clock tick, elsewhere the time that `ps` shows. */
  readonly born: string;
}

interface Stat {
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly startTick: string;
  /** Processor time, in hundredths of a second. */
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
  // The program's name is in parentheses and may contain blanks and parentheses itself.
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

/** Whether this process still runs; false when another one has its pid by now. */
export const isAlive = (identity: Identity): boolean =>
  identify(identity.pid)?.born === identity.born;

/** The pid of a process's parent; undefined when there is no such process. */
export function parentOf(pid: number): number | undefined {
  if (process.platform === 'linux') return linuxStat(pid)?.parent;
  const text = psColumns(pid, 'ppid=');
  return text === undefined ? undefined : Number(text);
}

/** The command line of a process, words separated by blanks; empty when it is not known. */
export function commandLine(pid: number): string {
  if (process.platform !== 'linux') return psColumns(pid, 'command=') ?? '';
  return (readOrNothing(`/proc/${pid}/cmdline`) ?? '').replaceAll('\0', ' ').trim();
}

/** The living processes of a process group, with their programs. */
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

/** Processor time that a process has used, in milliseconds; 0 when it is gone, and off Linux. */
export const cpuMsOf = (pid: number): number => (linuxStat(pid)?.cpuTicks ?? 0) * TICK_MS;

/** How a process group uses the CPU. */
export interface CpuUse {
  /** Since its start. */
  readonly usedMs: number;
  /** A thread is running or waits for a CPU. */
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

/** How many threads run or wait for a CPU, estimated from at most 250 of them. Off Linux: 0. */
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

/** Off Linux, every group looks idle. */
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
    // Not the name in /proc/PID/stat: programs such as Node change that.
    return readlinkSync(`/proc/${pid}/exe`);
  } catch {
    return '';
  }
}

/** Sends a signal to a process group, named by the pid of its first process. It may be gone. */
export const signalGroup = (group: number, signal: NodeJS.Signals): void => send(-group, signal);

/** Sends a signal to one process, which may be gone. */
export const signalProcess = (pid: number, signal: NodeJS.Signals): void => send(pid, signal);

function send(target: number, signal: NodeJS.Signals): void {
  // 0 would be this process's own group, and -1 every process of the user.
  if (Math.abs(target) <= 1)
    throw new RangeError(`Cannot send a signal: ${target} is not a valid process ID.`);
  try {
    process.kill(target, signal);
  } catch (error) {
    // macOS answers EPERM for a group of which only zombies are left.
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ESRCH' && code !== 'EPERM') throw error;
  }
}

/** Asks a process to end, which may be gone. */
export const sendSigterm = async (pid: number): Promise<void> => signalProcess(pid, 'SIGTERM');

/** How {@link endGroup} ends a process group. */
export interface Ending {
  /** The pid of its first process. */
  readonly pid: number;
  /** Asks it to end; may fail or hang. */
  readonly ask: (pid: number) => Promise<void>;
  /** Settles when the first process has ended. */
  readonly ended: Promise<unknown>;
  /** Milliseconds from asking to SIGKILL. */
  readonly timeoutMs: number;
}

/**
 * Asks a process to end. The whole group gets SIGKILL when that fails or takes too long, and also
 * afterwards: the workers of a killed nginx would go on answering.
 * @returns whether the process had to be killed
 */
export async function endGroup({
  pid,
  ask,
  ended,
  timeoutMs,
}: Ending): Promise<'ended' | 'killed'> {
  const timer = new AbortController();
  const late = sleep(timeoutMs, 'late', { signal: timer.signal }).catch(() => 'late');
  const refused = ask(pid).then(
    () => new Promise<never>(() => {}),
    () => 'late',
  );
  const first = await Promise.race([ended.then(() => 'ended'), late, refused]);
  timer.abort();
  signalGroup(pid, 'SIGKILL');
  if (first === 'ended') return 'ended';
  await ended;
  return 'killed';
}
