import { Problem } from '../../../../common/errors/problem.ts';
import { runProgram } from '../kubectl.ts';

/** Checks that kubectl can reach a cluster, so that the cluster tests fail early with a remedy. */
async function preflight(): Promise<void> {
  const options = { timeoutMs: 15_000 };
  const context = await runProgram(['kubectl', 'config', 'current-context'], options).catch(
    (error: Error) => {
      if ((error.cause as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') throw error;
      throw new Problem(
        'kubectl has no current context: make a cluster first (kind create cluster --config ' +
          'kind-config.yaml), or set KUBECONFIG.',
        { cause: error },
      );
    },
  );
  await runProgram(['kubectl', 'get', '--raw', '/readyz'], options).catch((error: unknown) => {
    throw new Problem(
      `The cluster of the context ${context.trim()} does not respond: ${(error as Error).message}`,
      { cause: error },
    );
  });
}

try {
  await preflight();
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}
