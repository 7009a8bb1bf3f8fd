import { join } from 'node:path';
import { USERS } from '../../names.ts';
import { signalProcess } from '../../system/processes.ts';
import { run, type Program } from '../../system/run.ts';
import { supervisorClient } from './client.ts';

/** The connection details for querying a local member with the supervisor account. */
export interface SupervisorAccess {
  /** The mysql client. */
  readonly mysql: Program;
  readonly adminPort: number;
  readonly password: string;
}

const SCRIPT = join(import.meta.dirname, 'close-clients.sh');
const CLOSE_CLIENTS_MS = 2000;
const DRAIN_READERS_MS = 5000;

/**
 * Closes all client connections of a member (see close-clients.sh), and then sends SIGTERM to
 * mysqld.
 * @throws Error if the connections could not be closed. The caller must then send SIGKILL to
 * mysqld.
 */
export async function askMysqldToEnd(access: SupervisorAccess, pid: number): Promise<void> {
  await runFunction(access, 'close_clients', CLOSE_CLIENTS_MS);
  signalProcess(pid, 'SIGTERM');
}

/**
 * Lets the gateways move their read-only sessions off a replica before the replica stops. Errors
 * are ignored, because the gateways also recover those sessions after an abrupt stop.
 */
export async function drainReaders(access: SupervisorAccess): Promise<void> {
  await runFunction(access, 'drain_readers', DRAIN_READERS_MS).catch(() => undefined);
}

async function runFunction(
  { mysql, adminPort, password }: SupervisorAccess,
  name: string,
  timeoutMs: number,
): Promise<void> {
  const commands = `query() { ${supervisorClient(mysql)} --port=${adminPort} -e "$@"; }; . "$1"; ${name}`;
  await run(['sh', '-c', commands, 'sh', SCRIPT], {
    env: { MYSQL_PWD: password, MYSQL_REPLICATION_USER: USERS.replication },
    signal: AbortSignal.timeout(timeoutMs),
  });
}
