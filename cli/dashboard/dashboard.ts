import { once } from 'node:events';
import { WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { EXIT, pathFrom, print } from '../../common/terminal/command.ts';
import { serveDashboard } from '../../dashboard/server/http/server.ts';
import { readRecording, replayed } from '../../dashboard/server/recording.ts';
import { Cuts } from '../../platform/kubernetes/partitions.ts';
import { findStack, InstalledStack } from '../../platform/kubernetes/status/installed-stack.ts';
import { requireRunning } from '../../platform/local/commands/running.ts';
import { dashboardLink } from '../../platform/local/stack/dashboard.ts';
import { openOnKubernetes } from './kubernetes.ts';
import { openLocal } from './local.ts';

interface Options {
  readonly target: 'local' | 'kubernetes';
  /** Data directory of a stack on this machine. */
  readonly data: string;
  readonly namespace: string;
  /** The port to listen on when this process serves the dashboard. Default: any free port. */
  readonly port?: number;
  readonly readOnly?: boolean;
}

/**
 * Timeout for deleting, on exit, the rows that the dashboard's load-generating clients wrote. This
 * is slow if they ran for a long time.
 */
const CLEAN_UP_MS = 60_000;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** No browser is opened, because every local user could read the key in its arguments. */
const show = (link: string): void => print(`Dashboard: ${link}`);
const interruption = (): Promise<unknown> =>
  Promise.race(SIGNALS.map((name) => once(process, name)));

/**
 * `holdfast dashboard`: prints the link to the dashboard. A local stack serves its own dashboard.
 * With `--read-only`, for a stack on Kubernetes, or to replay a finished drill, this process serves
 * it.
 * @param file the recorded history of a drill to replay
 */
export async function dashboard(options: Options, file?: string): Promise<number> {
  const { target, data, port = 0, readOnly = false } = options;
  if (file !== undefined) await replay(pathFrom(file), port);
  else if (target === 'kubernetes') await serveKubernetes(options);
  else if (readOnly) await serveReadOnly(data, port);
  else show(dashboardLink(data));
  return EXIT.ok;
}

async function replay(file: string, port: number): Promise<void> {
  const served = await serveDashboard(port, replayed(readRecording(file)));
  show(served.link);
  await interruption();
  served.close();
}

/** Serves a read-only dashboard for a local stack, beside the one that the stack serves. */
async function serveReadOnly(dataDir: string, port: number): Promise<void> {
  const { statusPort } = requireRunning(dataDir);
  const opened = await openLocal(
    { dataDir, statusPort, dashboardPort: port, url: '', canCut: false, mode: 'read-only' },
    { cut: () => undefined },
  );
  const interrupted = interruption();
  show(opened.link);
  print('This dashboard is read-only. Press Ctrl-C to stop.');
  await interrupted;
  await opened.close(AbortSignal.abort());
}

async function serveKubernetes({ namespace, port = 0, readOnly = false }: Options): Promise<void> {
  const interrupted = Promise.withResolvers<void>();
  const forcedExit = new AbortController();
  const stop = (): void => {
    interrupted.resolve();
    process.once('SIGINT', () => forcedExit.abort());
  };
  for (const name of SIGNALS) process.once(name, stop);
  const stack = new InstalledStack(await findStack(new Kube(namespace), forcedExit.signal));
  const cuts = new Cuts(stack.kube);
  try {
    const hasClients =
      !readOnly && (await stack.kube.find('deployments', WORKLOADS.edge)) !== undefined;
    const options = { port, hasClients, isReadOnly: readOnly };
    const opened = await openOnKubernetes(stack, cuts, options);
    show(opened.link);
    const mode = readOnly
      ? 'This dashboard is read-only.'
      : 'Test load starts only on request, and each fault needs a confirmation.';
    print(`${mode} Press Ctrl-C to stop.`);
    await interrupted.promise;
    if (hasClients)
      print('Deleting any rows of the test clients. Press Ctrl-C again to exit immediately.');
    await opened.close(AbortSignal.any([forcedExit.signal, AbortSignal.timeout(CLEAN_UP_MS)]));
  } finally {
    await cuts.close();
    stack.close();
  }
}
