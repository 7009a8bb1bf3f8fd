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

/** A process as it is found again after its supervisor was killed. */
export interface RecordedProcess extends Identity {
  readonly name: string;
  readonly kind: ProcessKind;
  /** Its program, by which its workers are known when it is gone itself. */
  readonly program: string;
}

/** `supervisor.json`: who supervises a data directory, and which processes it has started. */
export interface SupervisorRecord {
  readonly supervisor: Identity;
  /** The port of the supervisor's status. */
  readonly statusPort: number;
  readonly processes: readonly RecordedProcess[];
}

/**
 * Reads the record of a data directory.
 * @returns undefined when its last supervisor stopped in order, or there never was one
 * @throws Problem when the file cannot be read
 */
export function readRecord(path: string): SupervisorRecord | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as SupervisorRecord;
  } catch (error) {
    // Half a record is left only by a power cut, and then nothing runs any more.
    if (error instanceof SyntaxError) return undefined;
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw diskProblem(error, 'Reading what runs', path);
  }
}

/** Writes the record. A kill at any moment leaves the old one or the new one. */
export function writeRecord(path: string, record: SupervisorRecord): void {
  const next = `${path}.next`;
  try {
    writeFileSync(next, `${JSON.stringify(record, undefined, 2)}\n`, { mode: 0o600 });
    renameSync(next, path);
  } catch (error) {
    throw diskProblem(error, 'Writing down what runs', path);
  }
}

/** Removes the record, once everything has stopped. */
export const removeRecord = (path: string): void => rmSync(path, { force: true });

/** The record of a supervisor that runs now. */
export function runningRecord(path: string): SupervisorRecord | undefined {
  const record = readRecord(path);
  return record !== undefined && isAlive(record.supervisor) ? record : undefined;
}

/** How a process is stopped, as in its {@link ProcessSpec}. */
export type HowToStop = Partial<Pick<ProcessSpec, 'askToStop' | 'stopTimeoutMs'>>;

/**
 * Ends what a killed supervisor left running, in the order of a normal stop. A process that only
 * has the pid of a recorded one is left alone.
 * @param how how to stop the process of this name
 * @param onEnd called before each process is ended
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
        const { askToStop: ask = sendSigterm, stopTimeoutMs: timeoutMs = 10_000 } = how(
          process.name,
        );
        await endGroup({ pid: process.pid, ask, ended: untilGone(process), timeoutMs });
      }),
    );
  }
}

async function untilGone(process: RecordedProcess): Promise<void> {
  while (isAlive(process)) await sleep(50);
}

/**
 * Ends workers that outlived their first process. While they live no other process gets its pid,
 * so a group whose first process lives, or that runs another program, is somebody else's.
 */
function endWorkers({ pid: group, program }: RecordedProcess): void {
  const members = groupMembers(group);
  if (members.some(({ pid }) => pid === group)) return;
  if (members.some((member) => member.program === program)) signalGroup(group, 'SIGKILL');
}
