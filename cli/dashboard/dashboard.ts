import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { EXIT, pathFrom, print } from '../../common/terminal/command.ts';
import { readRecording, replayed } from '../../dashboard/server/recording.ts';
import { serveDashboard } from '../../dashboard/server/server.ts';
import { Cuts } from '../../platform/kubernetes/cuts.ts';
import { findStack, InstalledStack } from '../../platform/kubernetes/installed-stack.ts';
import { requireRunning } from '../../platform/local/commands/running.ts';
import { baseOf, portsFrom } from '../../platform/local/stack/layout.ts';
import { openOnKubernetes } from './kubernetes.ts';
import { adminKeyOf, openLocal } from './local.ts';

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
const RESPONSE_MS = 3000;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

const newKey = (): string => randomBytes(24).toString('base64url');
const urlAt = (port: number): string => `http://127.0.0.1:${port}/`;
const interruption = (): Promise<unknown> =>
  Promise.race(SIGNALS.map((name) => once(process, name)));

/**
 * `holdfast dashboard`: opens the dashboard in a browser. A local stack serves its own dashboard.
 * With `--read-only`, for a stack on Kubernetes, or to replay a finished drill, this process serves
 * it.
 * @param file the recorded history of a drill to replay
 */
export async function dashboard(options: Options, file?: string): Promise<number> {
  const { target, data, port = 0, readOnly = false } = options;
  if (file !== undefined) await replay(pathFrom(file), port);
  else if (target === 'kubernetes') await serveKubernetes(options);
  else if (readOnly) await serveReadOnly(data, port);
  else {
    const { statusPort, supervisor } = requireRunning(data);
    show(portsFrom(baseOf(statusPort)).page, adminKeyOf(data, supervisor));
  }
  return EXIT.ok;
}

/** @public Alias for the name that this function had in 0.2.0. */
export { dashboard as page };

async function replay(file: string, port: number): Promise<void> {
  const served = await serveDashboard(port, replayed(readRecording(file)));
  show(served.port);
  await interruption();
  served.close();
}

/** Serves a read-only dashboard for a local stack, beside the one that the stack serves. */
async function serveReadOnly(dataDir: string, port: number): Promise<void> {
  const { statusPort } = requireRunning(dataDir);
  const adminKey = newKey();
  const own = urlAt(portsFrom(baseOf(statusPort)).page);
  const isOwnSafe = await fetch(own, { signal: AbortSignal.timeout(RESPONSE_MS) })
    .then(async (response) => (await response.text()).includes('data-mode="read-only"'))
    .catch(() => false);
  const opened = await openLocal(
    { dataDir, statusPort, dashboardPort: port, url: '', canCut: false, mode: 'read-only' },
    { adminKey, cut: () => undefined },
  );
  const interrupted = interruption();
  show(opened.port, adminKey);
  if (!isOwnSafe) {
    print(
      `holdfast start serves another dashboard at ${own}, which can inject faults. To make ` +
        'it read-only, restart with the setting local.dashboard=read-only.',
    );
  }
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
    const adminKey = newKey();
    const options = { port, adminKey, hasClients, isReadOnly: readOnly };
    const opened = await openOnKubernetes(stack, cuts, options);
    show(opened.port, adminKey);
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

/**
 * Prints the URL, and opens it in a browser if a display is available. The browser does not get the
 * administrator's key, because every local user can read a command line.
 */
function show(port: number, adminKey?: string): void {
  const url = urlAt(port);
  print(`Dashboard: ${url}`);
  if (adminKey !== undefined) print(`For administrators, with sessions: ${url}#key=${adminKey}`);
  const { DISPLAY, WAYLAND_DISPLAY } = process.env;
  const hasScreen = process.platform === 'darwin' || (DISPLAY ?? WAYLAND_DISPLAY ?? '') !== '';
  if (!hasScreen || !process.stdout.isTTY) return;
  const program = process.platform === 'darwin' ? 'open' : 'xdg-open';
  spawn(program, [url], { stdio: 'ignore', detached: true })
    .on('error', () => undefined)
    .unref();
}
