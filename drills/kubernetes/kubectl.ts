import { Problem } from '../../common/errors/problem.ts';
import { withTimeout } from '../../common/kubernetes-client/api.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { run, type RunError } from '../../common/system/run.ts';

interface RunOptions {
  readonly signal?: AbortSignal;
  /** The timeout; default: 30 seconds. */
  readonly timeoutMs?: number;
  readonly input?: string;
}

/** Extends the API client with the kubectl program, for user actions such as `kubectl drain`. */
export class Kubectl extends Kube {
  /**
   * Runs kubectl in this namespace.
   * @param args the arguments after `kubectl -n NAMESPACE`
   */
  run(args: readonly string[], options?: RunOptions): Promise<string> {
    return runProgram(['kubectl', '-n', this.namespace, ...args], options);
  }
}

/**
 * Runs a program to completion.
 * @returns the program's standard output
 * @throws Problem with the program's output if it fails
 */
export async function runProgram(
  argv: readonly string[],
  { signal, timeoutMs = 30_000, input = '' }: RunOptions = {},
): Promise<string> {
  const timeout = withTimeout(timeoutMs, signal);
  try {
    return (await run(argv, { input, signal: timeout })).stdout;
  } catch (error) {
    const { message, output, cause } = error as RunError & { cause?: NodeJS.ErrnoException };
    if (cause?.code === 'ENOENT') {
      const text = `${argv[0]} was not found on PATH. Install it and retry.`;
      throw new Problem(text, { code: 'PROGRAM_MISSING', cause });
    }
    const printed = output.trim().replaceAll('\n', ' ').slice(0, 4000);
    const reason = timeout.aborted ? String(timeout.reason) : printed || message;
    const text = `${argv.join(' ').slice(0, 300)} failed: ${reason}`;
    throw new Problem(text, { code: 'KUBECTL_FAILED', cause: error });
  }
}
