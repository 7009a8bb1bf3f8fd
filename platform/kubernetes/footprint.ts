import { setTimeout as sleep } from 'node:timers/promises';
import { APP, LABELS } from '../../common/deployment/kubernetes.ts';
import { shardNamespace } from '../../common/deployment/shards.ts';
import { NotRunningError, Problem } from '../../common/errors/problem.ts';
import { hasStatus } from '../../common/kubernetes-client/api.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { EXIT, print } from '../../common/terminal/command.ts';
import { footprintLines } from '../status/footprint.ts';
import { componentOf, isEnding, type Pod } from './objects.ts';
import { installedShards } from './shards.ts';

/* Measures containers with kubelet's Summary API, which needs no metrics-server. */

/** kubelet samples a container every 10 to 20 seconds, so its next sample can take this long. */
const SAMPLE_MS = 40_000;
const POLL_MS = 2000;

interface Options {
  readonly namespace: string;
  readonly seconds: number;
  readonly json?: boolean;
}

interface Summary {
  readonly pods: readonly {
    readonly podRef: { readonly uid: string };
    readonly containers?: readonly {
      readonly name: string;
      readonly startTime: string;
      readonly cpu?: { readonly time: string; readonly usageCoreNanoSeconds?: number };
      readonly memory?: { readonly workingSetBytes?: number };
    }[];
  }[];
}

interface Sample {
  /** `POD/CONTAINER`, after `shard-K/` in an additional shard. */
  readonly name: string;
  readonly kind: string;
  readonly startTime: string;
  readonly atMs: number;
  readonly cpuMs: number;
  readonly workingSetBytes: number;
}

/** The running pods of all shards, by the name under which they are shown. */
async function runningPods(kube: Kube): Promise<ReadonlyMap<string, Pod>> {
  const pods = new Map<string, Pod>();
  const shards = await installedShards(kube);
  for (let shard = 0; shard < shards; shard += 1) {
    const own = kube.in(shardNamespace(kube.namespace, shard));
    for (const pod of await own.list('pods', `${LABELS.name}=${APP}`))
      if (pod.status.phase === 'Running' && !isEnding(pod))
        pods.set(`${shard === 0 ? '' : `shard-${shard}/`}${pod.metadata.name}`, pod);
  }
  if (pods.size > 0) return pods;
  throw new NotRunningError(
    `No pod of holdfast is running in the namespace ${kube.namespace}. Check --namespace.`,
  );
}

function summaryOf(kube: Kube, node: string): Promise<Summary> {
  const path = `${kube.paths.nodes(node)}/proxy/stats/summary?only_cpu_and_memory=true`;
  return kube.call<Summary>({ verb: 'get', path }).catch((cause: unknown) => {
    if (!hasStatus(cause, 403)) throw cause;
    throw new Problem(
      `Cannot read the statistics of the node ${node}, which needs the permission get on ` +
        'nodes/proxy. Run this command as a cluster administrator, or use kubectl top pods.',
      { code: 'KUBECTL_FAILED', cause },
    );
  });
}

async function sample(kube: Kube, pods: ReadonlyMap<string, Pod>): Promise<readonly Sample[]> {
  const nodes = new Set([...pods.values()].flatMap(({ spec }) => spec.nodeName ?? []));
  const summaries = await Promise.all([...nodes].map((node) => summaryOf(kube, node)));
  const stats = new Map(summaries.flatMap((one) => one.pods).map((one) => [one.podRef.uid, one]));
  return [...pods].flatMap(([podName, pod]) =>
    (stats.get(pod.metadata.uid)?.containers ?? []).flatMap(({ name, startTime, cpu, memory }) =>
      cpu?.usageCoreNanoSeconds === undefined
        ? []
        : {
            name: `${podName}/${name}`,
            kind: componentOf(pod),
            startTime,
            atMs: Date.parse(cpu.time),
            cpuMs: cpu.usageCoreNanoSeconds / 1e6,
            workingSetBytes: memory?.workingSetBytes ?? 0,
          },
    ),
  );
}

async function measure(kube: Kube, durationMs: number) {
  const pods = await runningPods(kube);
  const first = await sample(kube, pods);
  await sleep(durationMs);
  for (const deadline = performance.now() + SAMPLE_MS; ; await sleep(POLL_MS)) {
    const last = await sample(kube, pods);
    const measured = first.flatMap(({ name, kind, startTime, atMs, cpuMs }) => {
      const now = last.find((one) => one.name === name && one.startTime === startTime);
      if (now === undefined || now.atMs <= atMs) return [];
      const cpu = (now.cpuMs - cpuMs) / (now.atMs - atMs);
      return { name, kind, workingSetBytes: now.workingSetBytes, cpu };
    });
    const missing = [...pods.keys(), ...first.map(({ name }) => name)].find(
      (wanted) => !measured.some(({ name }) => `${name}/`.startsWith(`${wanted}/`)),
    );
    if (missing === undefined) return measured.toSorted((a, b) => a.name.localeCompare(b.name));
    if (performance.now() > deadline)
      throw new Problem(
        `Cannot measure ${missing}, which has just started or stopped. Run the command again.`,
        { code: 'UNAVAILABLE' },
      );
  }
}

/** `holdfast footprint`: prints the memory and CPU usage of each container of an installation. */
export async function footprint({ namespace, seconds, json = false }: Options): Promise<number> {
  const measured = await measure(new Kube(namespace), seconds * 1000);
  const rows = measured.map((one) => ({ ...one, bytes: one.workingSetBytes }));
  print(json ? JSON.stringify(measured, undefined, 2) : footprintLines(rows).join('\n'));
  return EXIT.ok;
}
