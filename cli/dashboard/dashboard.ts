import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { PORTS, SECRET, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { API_PATH } from '../../common/names.ts';
import { WORK_DIR } from '../../common/paths.ts';
import { builtInToken } from '../../common/security/api-token.ts';
import { EXIT, pathFrom, print } from '../../common/terminal/command.ts';
import { OnKubernetes } from '../../dashboard/server/on-kubernetes.ts';
import { openDashboard, type OpenDashboard } from '../../dashboard/server/open.ts';
import { readRecording, replayed } from '../../dashboard/server/recording.ts';
import { serveDashboard } from '../../dashboard/server/server.ts';
import { Cuts } from '../../platform/kubernetes/cuts.ts';
import { findStack, InstalledStack } from '../../platform/kubernetes/installed-stack.ts';
import { observeVirtualIp } from '../../platform/kubernetes/virtual-ip.ts';
import { requireRunning } from '../../platform/local/commands/running.ts';
import { baseOf, portsFrom } from '../../platform/local/stack/layout.ts';
import { accessTo, permissionsOf, ShardsOnKubernetes } from './shards.ts';
import { LOAD_WORKER } from './workers.ts';

interface Options {
  readonly target: 'local' | 'kubernetes';
  /** Data directory of a stack on this machine. */
  readonly data: string;
  readonly namespace: string;
  /** The port to listen on when this process serves the dashboard. Default: any free port. */
  readonly port?: number;
}

/**
 * Timeout for deleting, on exit, the rows that the dashboard's load-generating clients wrote. This
 * is slow if they ran for a long time.
 */
const CLEAN_UP_MS = 60_000;
const RESPONSE_MS = 1500;
/**
 * Multiplier for the pauses between the requests of the dashboard's test clients. It reduces the
 * load, because a Kubernetes cluster on one machine has little spare capacity.
 */
const SLOWDOWN = 3;

/**
 * `holdfast dashboard`: opens the dashboard in a browser. A local stack serves its own dashboard.
 * For a stack on Kubernetes, or to replay a finished drill, this process serves it.
 * @param file the recorded history of a drill to replay
 */
export async function dashboard(options: Options, file?: string): Promise<number> {
  const { target, data, namespace, port = 0 } = options;
  if (file !== undefined) return await replay(pathFrom(file), port);
  if (target === 'local') {
    const { page: there } = portsFrom(baseOf(requireRunning(data).statusPort));
    show(`http://127.0.0.1:${there}/`);
    return EXIT.ok;
  }
  const interrupted = Promise.withResolvers<void>();
  const forcedExit = new AbortController();
  const stop = (): void => {
    interrupted.resolve();
    process.once('SIGINT', () => forcedExit.abort());
  };
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(name, stop);
  const stack = new InstalledStack(await findStack(new Kube(namespace), forcedExit.signal));
  const cuts = new Cuts(stack.kube);
  try {
    const hasEdge = (await stack.kube.find('deployments', WORKLOADS.edge)) !== undefined;
    const opened = await openFor(stack, cuts, { port, hasEdge });
    show(`http://127.0.0.1:${opened.port}/`);
    if (hasEdge) print('While the dashboard is open, its test clients write and delete rows.');
    print('Press Ctrl-C to stop.');
    await interrupted.promise;
    if (hasEdge)
      print('Deleting the rows of the test clients. Press Ctrl-C again to exit immediately.');
    await opened.close(AbortSignal.any([forcedExit.signal, AbortSignal.timeout(CLEAN_UP_MS)]));
  } finally {
    await cuts.close();
    stack.close();
  }
  return EXIT.ok;
}

/** @public Alias for the name that this function had in 0.2.0. */
export { dashboard as page };

async function replay(file: string, port: number): Promise<number> {
  const served = await serveDashboard(port, replayed(readRecording(file)));
  show(`http://127.0.0.1:${served.port}/`);
  await Promise.race(['SIGINT', 'SIGTERM', 'SIGHUP'].map((name) => once(process, name)));
  served.close();
  return EXIT.ok;
}

/** Prints the URL, and opens it in a browser if a display is available. */
function show(url: string): void {
  print(`Dashboard: ${url}`);
  const { DISPLAY, WAYLAND_DISPLAY } = process.env;
  const hasScreen = process.platform === 'darwin' || (DISPLAY ?? WAYLAND_DISPLAY ?? '') !== '';
  if (!hasScreen || !process.stdout.isTTY) return;
  const program = process.platform === 'darwin' ? 'open' : 'xdg-open';
  spawn(program, [url], { stdio: 'ignore', detached: true })
    .on('error', () => undefined)
    .unref();
}

/**
 * Serves the dashboard for an installation on Kubernetes.
 * @param options.hasEdge whether nginx is deployed. Without it (database-only), no test clients
 * generate API load.
 */
async function openFor(
  stack: InstalledStack,
  cuts: Cuts,
  { port, hasEdge }: { readonly port: number; readonly hasEdge: boolean },
): Promise<OpenDashboard> {
  const { forwards } = stack;
  let platform: OnKubernetes | undefined;
  const relay = (part: string, to: number): Promise<number> =>
    forwards.relay(() => platform?.podOf(part), to);
  const virtualUrl = hasEdge ? await virtualUrlOf(stack) : undefined;
  const edges =
    hasEdge && virtualUrl === undefined ? await edgesOf(stack, relay) : new Map<string, string>();
  const load = {
    program: LOAD_WORKER,
    urls: virtualUrl === undefined ? [...edges.values()] : [virtualUrl],
    token: hasEdge ? builtInToken(stack.password(SECRET.cookie)) : '',
    patience: SLOWDOWN,
    directory: join(WORK_DIR, 'drill-reports'),
    ...(await accessTo(stack, () => platform)),
  };
  const permissions = await permissionsOf(stack, cuts);
  const shards = new ShardsOnKubernetes(stack, cuts);
  const opened = await openDashboard(
    port,
    load,
    (edgeBroken) =>
      (platform = new OnKubernetes({
        stack,
        cuts,
        edgeBroken,
        virtualUrl,
        ...permissions,
        addressOf: (part, pod) => edges.get(pod.spec.nodeName ?? '') ?? edges.get(part) ?? '',
      })),
    shards,
  );
  const close = async (signal: AbortSignal): Promise<void> => {
    await Promise.all([platform?.close(), opened.close(signal)]).finally(() => shards.close());
  };
  return { port: opened.port, close };
}

/** Whether nginx responds at the URL. A 401 or 429 from the API's access control also counts. */
const isReachable = (url: string): Promise<boolean> =>
  fetch(`${url}${API_PATH}?limit=1`, { signal: AbortSignal.timeout(RESPONSE_MS) }).then(
    ({ ok, status }) => ok || status === 401 || status === 429,
    () => false,
  );

/** The URL of the virtual IP, or undefined if there is none or this machine cannot reach it. */
async function virtualUrlOf(stack: InstalledStack): Promise<string | undefined> {
  const signal = AbortSignal.timeout(RESPONSE_MS * 2);
  const status = (await observeVirtualIp(stack.kube, [], { signal }).catch(() => undefined))?.view;
  if (status === undefined) return undefined;
  const url = `http://${status.address}`;
  if (await isReachable(url)) return url;
  print(
    `The virtual IP ${status.address} is not reachable from this machine. ` +
      'The test clients connect to each nginx directly.',
  );
  return undefined;
}

/**
 * Returns the URL of each nginx, keyed by the name of its node. If the nodes are not reachable from
 * this machine, returns port-forwarded URLs, keyed by component name (`nginx-0`).
 */
async function edgesOf(
  stack: InstalledStack,
  relay: (part: string, port: number) => Promise<number>,
): Promise<ReadonlyMap<string, string>> {
  const onNodes = await stack.edgeAddresses(AbortSignal.timeout(RESPONSE_MS * 2));
  const responses = await Promise.all([...onNodes.values()].map(isReachable));
  if (responses.length > 1 && responses.every(Boolean)) return onNodes;
  const names = ['nginx-0', 'nginx-1'];
  const ports = await Promise.all(names.map((name) => relay(name, PORTS.edge)));
  return new Map(names.map((name, index) => [name, `http://127.0.0.1:${ports[index]}`]));
}
