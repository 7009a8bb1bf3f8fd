import { join } from 'node:path';
import { PORTS, SECRET } from '../../common/deployment/kubernetes.ts';
import { API_PATH } from '../../common/names.ts';
import { WORK_DIR } from '../../common/paths.ts';
import { builtInToken } from '../../common/security/api-token.ts';
import { print } from '../../common/terminal/command.ts';
import { openDashboard, type OpenDashboard } from '../../dashboard/server/open.ts';
import { OnKubernetes } from '../../dashboard/server/platforms/kubernetes.ts';
import type { LoadData } from '../../dashboard/server/test-load.ts';
import type { Cuts } from '../../platform/kubernetes/partitions.ts';
import type { InstalledStack } from '../../platform/kubernetes/status/installed-stack.ts';
import { kubernetesStack } from '../../platform/kubernetes/status/running-stack.ts';
import { observeVirtualIp } from '../../platform/kubernetes/status/virtual-ip.ts';
import { accessTo, NO_FAULTS, permissionsOf, ShardsOnKubernetes } from './shard-access.ts';
import { LOAD_WORKER } from './workers.ts';

const RESPONSE_MS = 1500;
/**
 * Multiplier for the pauses between the requests of the dashboard's test clients. It reduces the
 * load, because a Kubernetes cluster on one machine has little spare capacity.
 */
const SLOWDOWN = 3;

interface ClusterOptions {
  readonly port: number;
  readonly isReadOnly: boolean;
  /** False if the dashboard is read-only, or the installation has no API (database-only). */
  readonly hasClients: boolean;
}

/** Serves the dashboard for an installation on Kubernetes. */
export async function openOnKubernetes(
  stack: InstalledStack,
  cuts: Cuts,
  { port, isReadOnly, hasClients }: ClusterOptions,
): Promise<OpenDashboard> {
  const { forwards } = stack;
  let platform: OnKubernetes | undefined;
  const relay = (part: string, to: number): Promise<number> =>
    forwards.relay(() => platform?.podOf(part), to);
  const virtualUrl = hasClients ? await virtualUrlOf(stack) : undefined;
  const edges =
    hasClients && virtualUrl === undefined
      ? await edgesOf(stack, relay)
      : new Map<string, string>();
  const load = async (): Promise<LoadData> => ({
    program: LOAD_WORKER,
    urls: virtualUrl === undefined ? [...edges.values()] : [virtualUrl],
    token: hasClients ? builtInToken(stack.password(SECRET.cookie)) : '',
    patience: SLOWDOWN,
    directory: join(WORK_DIR, 'drill-reports'),
    ...(await accessTo(stack, () => platform)),
  });
  const permissions = isReadOnly ? NO_FAULTS : await permissionsOf(stack, cuts);
  const shards = new ShardsOnKubernetes(stack, cuts, isReadOnly);
  const opened = await openDashboard({
    ...(isReadOnly ? { mode: 'read-only' } : { mode: 'guarded', load: await load() }),
    port,
    platformFor: (edgeBroken) =>
      (platform = new OnKubernetes({
        stack,
        probes: shards.probes,
        cuts,
        edgeBroken,
        virtualUrl,
        ...permissions,
        addressOf: (part, pod) => edges.get(pod.spec.nodeName ?? '') ?? edges.get(part) ?? '',
      })),
    openShard: shards.open,
    records: kubernetesStack(stack.kube.namespace),
  });
  const close = async (signal: AbortSignal): Promise<void> => {
    await Promise.all([platform?.close(), opened.close(signal)]).finally(() => shards.close());
  };
  return { link: opened.link, close };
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
