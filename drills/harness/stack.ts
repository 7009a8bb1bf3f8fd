import assert from 'node:assert/strict';
import type { ConnectionOptions } from 'mysql2/promise';
import { until } from '../../common/async/wait.ts';
import { memberDirectory } from '../../common/servers/mysql/files.ts';
import { isAlive, signalGroup } from '../../common/system/processes.ts';
import { shardDirectory, storedShards } from '../../platform/local/shards/paths.ts';
import { storedSecrets } from '../../platform/local/stack/data-directory.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { readRecord, runningRecord } from '../../platform/local/supervisor/record.ts';
import { startCli, stdoutOf, type Ended, type RunningCli } from './cli.ts';
import { connectSql, type SqlSession } from './sql.ts';

const EXIT = { timeoutMs: 20_000, everyMs: 20 };

/** A local stack that is operated through the CLI. The stacks of tests and drills extend it. */
export class CliStack {
  readonly dataDir: string;
  /** The environment for `holdfast start`. Other commands get only the data directory. */
  readonly env: Record<string, string>;
  #supervisor: RunningCli | undefined;

  protected constructor(dataDir: string, env: Record<string, string>) {
    this.dataDir = dataDir;
    this.env = env;
  }

  /**
   * Runs `holdfast start`, without waiting for the stack to be ready.
   * @param main the CLI's entry point; set it to run another checkout
   */
  launch(options: readonly string[] = [], main?: string): RunningCli {
    this.#supervisor = startCli(['start', '--data', this.dataDir, ...options], this.env, main);
    return this.#supervisor;
  }

  /** The process of the most recent {@link launch}. */
  get supervisor(): RunningCli {
    return this.#supervisor ?? assert.fail('The stack has not been started');
  }

  holdfast(...args: readonly string[]): RunningCli {
    return startCli(['--data', this.dataDir, ...args], args[0] === 'start' ? this.env : {});
  }

  readonly run = (...args: readonly string[]): Promise<Ended> => this.holdfast(...args).ended;

  /** Runs a command that must succeed. @returns its output, without the last newline */
  readonly output = async (...args: readonly string[]): Promise<string> =>
    (await stdoutOf(this.holdfast(...args))).trimEnd();

  /** See {@link killStack}. */
  readonly kill = (): Promise<void> => killStack(this.dataDir);

  /**
   * Stops the stack gracefully, if it runs.
   * @param killAfterMs when to kill a supervisor that has not exited. Default: never.
   */
  protected async terminate(killAfterMs?: number): Promise<void> {
    if (this.#supervisor === undefined) return;
    const { child, ended } = this.#supervisor;
    if (!child.kill('SIGTERM')) return;
    const kill = (): void => signalGroup(child.pid ?? 0, 'SIGKILL');
    const timer = killAfterMs === undefined ? undefined : setTimeout(kill, killAfterMs);
    await ended;
    clearTimeout(timer);
  }
}

/**
 * Kills the supervisor and the processes of all shards. In a teardown, this saves the seconds that
 * a graceful stop spends draining connections.
 */
export async function killStack(dataDir: string): Promise<void> {
  const { supervisor } = runningRecord(pathsIn(dataDir).record) ?? {};
  if (supervisor !== undefined) {
    process.kill(supervisor.pid, 'SIGKILL');
    await until({ ...EXIT, what: 'The exit of the supervisor' }, () => !isAlive(supervisor));
  }
  const processes = Array.from({ length: storedShards(dataDir) }, (_, shard) =>
    shardDirectory(dataDir, shard),
  ).flatMap((directory) => readRecord(pathsIn(directory).record)?.processes ?? []);
  for (const { pid } of processes.filter(isAlive)) signalGroup(pid, 'SIGKILL');
  await until({ ...EXIT, what: 'The exit of its processes' }, () => !processes.some(isAlive));
}

/** Opens a root session, with all roles active, on a member of a stack. */
export async function connectAsRoot(
  dataDir: string,
  member: string,
  options: ConnectionOptions = {},
): Promise<SqlSession> {
  const paths = pathsIn(dataDir);
  const root = await connectSql({
    socketPath: memberDirectory(paths.process(member)).socket,
    user: 'root',
    password:
      storedSecrets(paths.secrets)['root'] ?? assert.fail(`${paths.secrets} has no root password`),
    ...options,
  });
  await root.query('SET ROLE ALL');
  return root;
}
