import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { membersText } from '../../common/mysql/members.ts';
import { type TestCluster, eventually } from '../../proof/harness/cluster.ts';
import { freePorts } from '../../proof/harness/ports.ts';
import type { OperatorView } from '../view.ts';

/** An operator as a process of its own, for killing and stopping. */
export interface OperatorProcess {
  readonly kill: (signal: 'SIGKILL' | 'SIGTERM' | 'SIGSTOP' | 'SIGCONT') => void;
  /** Settles when it has ended. */
  readonly ended: Promise<unknown>;
  /** Its `GET /status`; undefined while it does not answer. */
  readonly status: () => Promise<OperatorView | undefined>;
}

/**
 * Starts `operator/main.ts` and waits until it answers. It ends with the
 * cluster, whatever state it is in.
 */
export async function spawnOperator(
  { members, passwords, mark, over }: TestCluster,
  name: string,
): Promise<OperatorProcess> {
  const [port = 0] = await freePorts(1);
  const env = {
    ...process.env,
    NAME: name,
    OPERATOR_PORT: String(port),
    MYSQL_MEMBERS: membersText(members),
    INITIALISED_MARK: mark,
    LOG_LEVEL: 'silent',
    MYSQL_OPERATOR_PASSWORD: passwords['operator'],
    MYSQL_REPLICATION_PASSWORD: passwords['replication'],
  };
  const child = spawn(process.execPath, [join(import.meta.dirname, '../main.ts')], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const leave = (): void => void child.kill('SIGKILL');
  process.once('exit', leave);
  // A test that fails leaves it running, or stopped: it would keep the test's process alive.
  over.addEventListener('abort', leave);
  const ended = once(child, 'exit').then(() => process.removeListener('exit', leave));
  const status = async (): Promise<OperatorView | undefined> => {
    const response = await fetch(`http://127.0.0.1:${port}/status`, {
      signal: AbortSignal.timeout(500),
    }).catch(() => undefined);
    return response?.ok === true ? ((await response.json()) as OperatorView) : undefined;
  };
  await eventually(`${name} to answer`, async () => (await status()) !== undefined);
  return { kill: (signal) => void child.kill(signal), ended, status };
}
