import { Agent, get } from 'node:http';
import { LABELS, PORTS } from '../../common/deployment/kubernetes.ts';
import type { Pod } from '../../common/kubernetes-client/api.ts';
import type { Clock } from '../ports.ts';
import type { ProbedPod } from './labels.ts';
import { componentOf, type Pods } from './pods.ts';

/**
 * Between two questions to a pod, ms: for the operator that withdraws pods,
 * and for one that stands by.
 */
export const PACE_MS = { withdraws: 600, standsBy: 1200 } as const;
/** If a round is later than this, the operator itself stood still, ms. */
const LATE_MS = 500;
/** How long an answer may take, ms. */
const DEADLINE_MS = 1000;

/**
 * The layers that are asked, and their ports. They must answer over HTTP: the kernel of a frozen
 * node still accepts connections.
 */
const LAYER_PORTS = { web: PORTS.web, edge: PORTS.edgeHealth } as const;

/** A layer whose pods are asked. */
export type ProbedLayer = keyof typeof LAYER_PORTS;
/** All of them. */
export const PROBED_LAYERS: readonly ProbedLayer[] = ['web', 'edge'];

interface Known {
  readonly firstSeenAt: number;
  respondedAt: number | undefined;
  asking: boolean;
}

/**
 * Asks the pods of the edge and the service all the time whether they live. Kubernetes takes most
 * of a minute to call a node dead.
 */
export class Prober {
  readonly #pods: Pods;
  readonly #clock: Clock;
  readonly #pace: () => keyof typeof PACE_MS;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });
  /** By uid. */
  readonly #known = new Map<string, Known>();
  #cancel: (() => void) | undefined;
  #stopped = false;
  #dueAt: number | undefined;

  /** @param pace asked before each round */
  constructor(pods: Pods, clock: Clock, pace: () => keyof typeof PACE_MS) {
    this.#pods = pods;
    this.#clock = clock;
    this.#pace = pace;
  }

  /** Begins. */
  start(): void {
    if (this.#stopped) return;
    const now = this.#clock.now();
    // While it stood still, the operator heard no answer.
    if (this.#dueAt !== undefined && now - this.#dueAt > LATE_MS) this.#known.clear();
    const pods = PROBED_LAYERS.flatMap((layer) => this.#pods.all(layer));
    const there = new Set(pods.map(({ metadata }) => metadata.uid));
    for (const uid of this.#known.keys()) if (!there.has(uid)) this.#known.delete(uid);
    for (const pod of pods) this.#ask(pod, now);
    const pause = PACE_MS[this.#pace()];
    this.#dueAt = now + pause;
    this.#cancel = this.#clock.after(pause, () => this.start());
  }

  /** Ends. */
  stop(): void {
    this.#stopped = true;
    this.#cancel?.();
    this.#agent.destroy();
  }

  /** The running pods of a layer, and how they answer. */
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

/** What the API server says about a pod. */
export const viewOf = (pod: Pod): Pick<ProbedPod, 'name' | 'ready' | 'leaving' | 'inService'> => ({
  name: pod.metadata.name,
  ready: isReady(pod),
  leaving: pod.metadata.deletionTimestamp !== undefined,
  inService: pod.metadata.labels?.[LABELS.inService] !== 'no',
});

const isRunning = ({ status }: Pod): boolean => status?.phase === 'Running';

/** Whether Kubernetes calls it ready. */
export const isReady = ({ status }: Pod): boolean =>
  status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True') ===
  true;
