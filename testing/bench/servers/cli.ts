import { addAbortListener } from 'node:events';
import { startCli, stdoutOf } from '../../../drills/harness/cli.ts';

/** Runs a command of the CLI that must succeed. */
export async function runHoldfast(
  args: readonly string[],
  signal: AbortSignal,
  env: Readonly<Record<string, string>> = {},
): Promise<void> {
  signal.throwIfAborted();
  const command = startCli(args, env);
  using _ = addAbortListener(signal, () => command.child.kill('SIGINT'));
  await stdoutOf(command);
}
