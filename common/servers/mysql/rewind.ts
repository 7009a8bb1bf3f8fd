import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { untilTick } from '../../async/wait.ts';
import { KILL_REQUEST_FILE } from '../../mysql/kill-request.ts';
import { signalProcess } from '../../system/processes.ts';
import type { Program } from '../../system/run.ts';
import { quoted, supervisorClient } from './client.ts';
import { type MemberDirectory, runOnFiles } from './files.ts';

/*
 * Runs rewind.sh for a local member. A rewind removes a crashed primary's unacknowledged
 * transactions from its binlog, so that it can rejoin without being cloned.
 */

/** The connection details for querying the other members with the supervisor account. */
export interface Peers {
  /** The mysql client. */
  readonly mysql: Program;
  readonly adminPorts: readonly number[];
  readonly password: string;
}

const SCRIPT = join(import.meta.dirname, 'rewind.sh');
/**
 * The timeout for rewind.sh, whose mysql client would otherwise wait forever for a frozen member.
 */
const TIMEOUT_MS = 30_000;
const POLL_MS = 500;

/**
 * Returns the shell commands that load rewind.sh. The caller must load files.sh first, and set
 * MYSQL_PWD.
 */
export const rewindDefinitions = ({ mysql, adminPorts }: Peers): string =>
  `. ${quoted([SCRIPT])}; peers='${adminPorts.join(' ')}'
  ask() { printf '%s\\n' "$2" | ${supervisorClient(mysql)} "--port=$1"; }`;

/**
 * Drops a crashed primary's unacknowledged commits, if the operator has requested this rewind. Call
 * it only while mysqld is stopped. mysqld can be started afterward even if the rewind failed.
 * @returns messages for the event log
 */
export async function rewindMember(
  directory: MemberDirectory,
  peers: Peers,
  signal?: AbortSignal,
): Promise<readonly string[]> {
  const commands = `${rewindDefinitions(peers)}\nrewind ${quoted([basename(directory.root)])}`;
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  try {
    const { events } = await runOnFiles(directory, commands, {
      env: { MYSQL_PWD: peers.password },
      signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]),
    });
    return events;
  } catch (error) {
    signal?.throwIfAborted();
    return [`could not be rewound, and may need a re-seed: ${(error as Error).message}`];
  }
}

/**
 * Kills mysqld when the operator requests it.
 * @param signal must be aborted when this mysqld exits
 */
export async function killOnRequest(
  { data }: MemberDirectory,
  pid: number,
  signal: AbortSignal,
): Promise<void> {
  const request = join(data, KILL_REQUEST_FILE);
  for (;;) {
    await untilTick(POLL_MS, signal, { ref: false });
    if (signal.aborted) return;
    if (existsSync(request)) signalProcess(pid, 'SIGKILL');
  }
}
