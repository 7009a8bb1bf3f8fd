import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { diskProblem } from '../../../common/errors/problem.ts';
import {
  endGroup,
  groupMembers,
  isAlive,
  sendSigterm,
  signalGroup,
  type Identity,
} from '../../../common/system/processes.ts';
import type { ProcessKind } from '../../status/process.ts';
import { STOP_ORDER, type ProcessSpec } from './spec.ts';

/** The data needed to find a process again after its supervisor was killed. */
export interface RecordedProcess extends Identity {
  readonly name: string;
  readonly kind: ProcessKind;
  /**
   * The process's executable. After the process has exited, its orphaned workers are recognized by
   * this executable.
   */
  readonly program: string;
}

/**
 * The content of `supervisor.json`: the supervisor of a data directory, and the processes that it
 * has started.
 */
export interface SupervisorRecord {
  readonly supervisor: Identity;
  /** The port of the supervisor's HTTP status and control API. */
  readonly statusPort: number;
  readonly processes: readonly RecordedProcess[];
}

/**
 * Reads `supervisor.json`, which lists the PIDs of a supervisor and its processes.
 * @returns undefined if the last supervisor shut down cleanly, or none has ever run
 * @throws Problem if the file cannot be read
 */
export function readRecord(path: string): SupervisorRecord | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as SupervisorRecord;
  } catch (error) {
    // Invalid JSON means that nothing is running: only a power loss can truncate this file, and no
    // process survives that.
    if (error instanceof SyntaxError) return undefined;
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw diskProblem(error, 'Reading the process list', path);
  }
}

/** Writes `supervisor.json` atomically. */
export function writeRecord(path: string, record: SupervisorRecord): void {
  const next = `${path}.next`;
  try {
    writeFileSync(next, `${JSON.stringify(record, undefined, 2)}\n`, { mode: 0o600 });
    renameSync(next, path);
  } catch (error) {
    throw diskProblem(error, 'Writing the process list', path);
  }
}

/** Deletes `supervisor.json`. Call it after all processes have stopped. */
export const removeRecord = (path: string): void => rmSync(path, { force: true });

/**
 * Reads `supervisor.json`. Returns undefined unless the supervisor that wrote it is still running.
 */
export function runningRecord(path: string): SupervisorRecord | undefined {
  const record = readRecord(path);
  return record !== undefined && isAlive(record.supervisor) ? record : undefined;
}

/** How a process is stopped, as in its {@link ProcessSpec}. */
export type HowToStop = Partial<Pick<ProcessSpec, 'askToStop' | 'stopTimeoutMs' | 'longestStopMs'>>;

/**
 * Stops the orphans of a killed supervisor, in the order of a normal shutdown. An unrelated process
 * that has reused a recorded PID is left alone.
 * @param how returns how to stop the process with this name
 * @param onEnd called before each process is stopped
 */
export async function endLeftovers(
  processes: readonly RecordedProcess[],
  how: (name: string) => HowToStop,
  onEnd: (process: RecordedProcess) => void,
): Promise<void> {
  for (const kind of STOP_ORDER) {
    const ofKind = processes.filter((process) => process.kind === kind);
    await Promise.all(
      ofKind.map(async (process) => {
        if (!isAlive(process)) return endWorkers(process);
        onEnd(process);
        const {
          askToStop: ask = sendSigterm,
          stopTimeoutMs: timeoutMs = 10_000,
          longestStopMs: longestMs,
        } = how(process.name);
        await endGroup({ pid: process.pid, ask, ended: untilGone(process), timeoutMs, longestMs });
      }),
    );
  }
}

async function untilGone(process: RecordedProcess): Promise<void> {
  while (isAlive(process)) await sleep(50);
}

/**
 * Kills the orphaned workers of an exited process, such as an nginx master, by signaling its
 * process group. An unrelated process may have reused the PID, which is also the group ID. So
 * nothing is killed if the group's leader is alive, or if no process in the group runs the recorded
 * executable.
 */
function endWorkers({ pid: group, program }: RecordedProcess): void {
  const members = groupMembers(group);
  if (members.some(({ pid }) => pid === group)) return;
  if (members.some((member) => member.program === program)) signalGroup(group, 'SIGKILL');
}
