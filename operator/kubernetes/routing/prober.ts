import { Agent, get } from 'node:http';
import { LABELS, PORTS } from '../../../common/deployment/kubernetes.ts';
import type { Pod } from '../../../common/kubernetes-client/api.ts';
import type { Clock } from '../../ports.ts';
import { componentOf, type Pods } from '../pods.ts';
import type { ProbedPod } from './labels.ts';

/** The interval between probes of a pod, ms. */
export const PROBE_MS = 600;
/** A round of probes that is this late means that the operator itself was stalled, ms. */
const LATE_MS = 500;
/** Timeout for one probe, ms. */
const DEADLINE_MS = 1000;

/**
 * The probed workloads and their ports. A probe needs an HTTP response, because the kernel of a
 * frozen node still accepts TCP connections.
 */
const LAYER_PORTS = { web: PORTS.web, edge: PORTS.edgeHealth } as const;

/** A workload whose pods are probed. */
export type ProbedLayer = keyof typeof LAYER_PORTS;
export const PROBED_LAYERS: readonly ProbedLayer[] = ['web', 'edge'];

interface Known {
  readonly firstSeenAt: number;
  respondedAt: number | undefined;
  asking: boolean;
}

/**
 * Continually probes the health of the edge and web pods, because Kubernetes takes almost a minute
 * to detect a dead node.
 */
export class Prober {
  readonly #pods: Pods;
  readonly #clock: Clock;
  readonly #isIdle: () => boolean;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });
  /** The probe state of each pod, keyed by UID. */
  readonly #known = new Map<string, Known>();
  #cancel: (() => void) | undefined;
  #stopped = false;
  #dueAt: number | undefined;

  /** @param isIdle while it returns true, no pod is probed */
  constructor(pods: Pods, clock: Clock, isIdle: () => boolean) {
    this.#pods = pods;
    this.#clock = clock;
    this.#isIdle = isIdle;
  }

  /** Runs a round of probes, and schedules the next. */
  start(): void {
    if (this.#stopped) return;
    const now = this.#clock.now();
    // Discard the results after a stall, during which the operator could not receive responses.
    if (this.#dueAt !== undefined && now - this.#dueAt > LATE_MS) this.#known.clear();
    const pods = this.#isIdle() ? [] : PROBED_LAYERS.flatMap((layer) => this.#pods.all(layer));
    const existing = new Set(pods.map(({ metadata }) => metadata.uid));
    for (const uid of this.#known.keys()) if (!existing.has(uid)) this.#known.delete(uid);
    for (const pod of pods) this.#ask(pod, now);
    this.#dueAt = now + PROBE_MS;
    this.#cancel = this.#clock.after(PROBE_MS, () => this.start());
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel?.();
    this.#agent.destroy();
  }

  /** The running pods of a workload, with their probe results. */
  layer(layer: ProbedLayer): readonly ProbedPod[] {
    const now = this.#clock.now();
    return this.#pods
      .all(layer)
      .filter(isRunning)
      .map((pod) => {
        const known = this.#known.get(pod.metadata.uid);
        const silentMs = known?.respondedAt === undefined ? undefined : now - known.respondedAt;
        return { ...viewOf(pod), silentMs, knownMs: now - (known?.firstSeenAt ?? now) };
      });
  }

  #ask(pod: Pod, now: number): void {
    const known = this.#known.get(pod.metadata.uid) ?? {
      firstSeenAt: now,
      respondedAt: undefined,
      asking: false,
    };
    this.#known.set(pod.metadata.uid, known);
    const host = pod.status?.podIP;
    const port = LAYER_PORTS[componentOf(pod) as ProbedLayer];
    if (known.asking || host === undefined || !isRunning(pod)) return;
    known.asking = true;
    const request = get(
      {
        host,
        port,
        path: '/healthz',
        agent: this.#agent,
        timeout: DEADLINE_MS,
        signal: AbortSignal.timeout(DEADLINE_MS),
      },
      (response) => {
        known.respondedAt = this.#clock.now();
        response.resume();
      },
    );
    request.on('error', () => undefined);
    request.on('close', () => (known.asking = false));
  }
}

/** The fields of a {@link ProbedPod} that come from the API server. */
export const viewOf = (pod: Pod): Pick<ProbedPod, 'name' | 'ready' | 'leaving' | 'inService'> => ({
  name: pod.metadata.name,
  ready: isReady(pod),
  leaving: pod.metadata.deletionTimestamp !== undefined,
  inService: pod.metadata.labels?.[LABELS.inService] !== 'no',
});

const isRunning = ({ status }: Pod): boolean => status?.phase === 'Running';

/** Whether the pod's Ready condition is true. */
export const isReady = ({ status }: Pod): boolean =>
  status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True') ===
  true;
