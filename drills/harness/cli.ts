import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { until } from '../../common/async/wait.ts';
import { programPath } from '../../common/paths.ts';
import {
  loadLocalConfig,
  type LocalConfig,
  type Topology,
} from '../../platform/local/stack/config.ts';
import { reserveBlocks } from './ports.ts';

const MAIN = programPath('cli/main.ts');

/** The exit code and output of a finished CLI command. */
export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A running CLI command. */
export interface RunningCli {
  readonly child: ChildProcess;
  /** Returns the command's standard output so far. */
  readonly output: () => string;
  readonly ended: Promise<Ended>;
}

/** Returns the ports as environment variables, and turns backups off, whatever `.env` says. */
export const asEnvironment = ({ httpPort, basePort }: Topology): Record<string, string> => ({
  PORT: String(httpPort),
  HOLDFAST_BASE_PORT: String(basePort),
  BACKUP_REPOSITORY: '',
  HOLDFAST_BACKUP_ENABLED: 'false',
});

/** Added to {@link asEnvironment}, this restores the default: backups to the built-in repository. */
export const DEFAULT_BACKUPS = { HOLDFAST_BACKUP_ENABLED: '' } as const;

/**
 * Starts a CLI command in its own process group.
 * @param env added to this process's environment
 * @param main the CLI's entry point; set it to run another checkout
 */
export function startCli(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  main: string = MAIN,
): RunningCli {
  // Naming a repository turns the backups on again.
  const hasRepository =
    Boolean(env['BACKUP_REPOSITORY']) || args.some((one) => /^backup\.repository=./.test(one));
  const child = spawn(process.execPath, [main, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...env, ...(hasRepository && DEFAULT_BACKUPS) },
    detached: true,
  });
  const texts = { stdout: '', stderr: '' };
  child.stdout.setEncoding('utf8').on('data', (text: string) => (texts.stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (texts.stderr += text));
  const ended = once(child, 'close').then(() => ({ code: child.exitCode, ...texts }));
  return { child, output: () => texts.stdout, ended };
}

/** Runs a CLI command to completion. */
export const runCli = (
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<Ended> => startCli(args, env).ended;

/** The standard output of a command that must succeed. */
export async function stdoutOf({ child, ended }: RunningCli): Promise<string> {
  const { code, stdout, stderr } = await ended;
  assert.equal(code, 0, `${child.spawnargs.slice(2).join(' ')}: ${stdout}${stderr}`);
  return stdout;
}

export const hasEnded = ({ child }: RunningCli): boolean =>
  child.exitCode !== null || child.signalCode !== null;

/**
 * Waits until a command has printed a line. On timeout, terminates the command.
 * @throws Error with the command's output, if it has not printed the line
 */
export async function untilPrinted(
  cli: RunningCli,
  line: RegExp,
  timeoutMs = 180_000,
): Promise<void> {
  const isSettled = (): boolean => line.test(cli.output()) || hasEnded(cli);
  await until({ what: `${line}`, timeoutMs, everyMs: 20 }, isSettled).catch(() => undefined);
  if (line.test(cli.output())) return;
  cli.child.kill('SIGTERM');
  const { stdout, stderr } = await cli.ended;
  assert.fail(`The command did not print ${line}:\n${stdout}${stderr}`);
}

/** Returns a local configuration with enough free ports for `maxShards` shards. */
export async function freeConfig(maxShards = 1): Promise<LocalConfig> {
  const basePort = await reserveBlocks(maxShards === 1 ? 1 : maxShards + 1);
  return loadLocalConfig({
    env: asEnvironment({ httpPort: basePort + 95, basePort, cacheLayer: 'sentinel' }),
    directory: import.meta.dirname,
  });
}
