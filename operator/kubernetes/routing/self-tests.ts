import { PORTS } from '../../../common/deployment/kubernetes.ts';
import { LayerHealth, type HealthEvent } from '../../../common/health/layer-health.ts';
import { testUntil } from '../../../common/health/self-test-loop.ts';
import {
  keptAlive,
  requestSelfTest,
  type Target,
  signedVerdict,
  type SelfTest,
  type Verdict,
} from '../../../common/health/self-test.ts';
import type { Pod } from '../../../common/kubernetes-client/api.ts';
import { testNginx } from '../../../common/servers/nginx/health.ts';
import type { PodHealth } from '../../view.ts';
import type { Pods } from '../pods.ts';
import { isReady } from './prober.ts';

const WORKLOADS = ['edge', 'web', 'gateway'] as const;
type TestedWorkload = (typeof WORKLOADS)[number];
const TESTED_PORTS = {
  edge: PORTS.edgeHealth,
  web: PORTS.web,
  gateway: PORTS.gatewayMetrics,
} as const;

export interface PodSelfTestOptions {
  readonly pods: Pods;
  /** Whether this operator holds the Lease. A standby only tests, so that it can take over. */
  readonly isActive: () => boolean;
  /** While this returns true, no pod is tested. */
  readonly isIdle: () => boolean;
  readonly servicePassword: string;
  readonly onEvent: (event: HealthEvent) => void;
}

/**
 * Runs the self-tests of the edge, web and gateway pods. The publisher withdraws the first two by
 * their label. The gateway's Service does not select on that label, so a gateway gets the verdict
 * itself, and fails its readiness probe.
 */
export class PodSelfTests {
  readonly #options: PodSelfTestOptions;
  readonly #layers: Readonly<Record<TestedWorkload, LayerHealth>> = {
    edge: new LayerHealth(true),
    web: new LayerHealth(true),
    gateway: new LayerHealth(true),
  };
  /** The pods under test, by {@link keyOf}. */
  readonly #tested = new Map<string, { name: string; layer: LayerHealth; stop: AbortController }>();

  constructor(options: PodSelfTestOptions) {
    this.#options = options;
  }

  /** Tests each pod from when it first becomes ready, until it terminates or its container restarts. */
  followPods(): void {
    const staying = (this.#options.isIdle() ? [] : WORKLOADS).flatMap((workload) =>
      this.#options.pods
        .all(workload)
        .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
        .map((pod) => ({ workload, pod, key: keyOf(pod) })),
    );
    for (const [key, { name, layer, stop }] of this.#tested) {
      if (staying.some((one) => one.key === key)) continue;
      stop.abort();
      layer.forget(name);
      this.#tested.delete(key);
    }
    for (const { workload, pod, key } of staying)
      if (!this.#tested.has(key) && (isReady(pod) || mayHaveWithdrawn(workload, pod)))
        this.#start(workload, pod);
  }

  stop(): void {
    for (const { stop } of this.#tested.values()) stop.abort();
  }

  /** The pods that fail their self-test, or are withdrawn. */
  get impaired(): readonly PodHealth[] {
    return [...this.#tested.values()]
      .map(({ name, layer }) => ({ name, ...layer.stateOf(name) }))
      .filter(({ problem, inService }) => problem !== undefined || inService === false);
  }

  #start(workload: TestedWorkload, pod: Pod): void {
    const { name } = pod.metadata;
    const host = pod.status?.podIP ?? '';
    const layer = this.#layers[workload];
    const stop = new AbortController();
    const target = keptAlive({ host, port: TESTED_PORTS[workload] }, stop.signal);
    this.#tested.set(keyOf(pod), { name, layer, stop });
    void testUntil(stop.signal, {
      name,
      layer,
      test: (verdict) => this.#test(workload, target, verdict),
      onResult: (events) => {
        if (this.#options.isActive()) events.forEach(this.#options.onEvent);
      },
    });
  }

  #test(workload: TestedWorkload, target: Target, verdict: Verdict | undefined): Promise<SelfTest> {
    if (workload === 'edge') return testNginx(target);
    const { isActive, servicePassword } = this.#options;
    const isDue = workload === 'gateway' && verdict !== undefined && isActive();
    return requestSelfTest(target, isDue ? signedVerdict(verdict, servicePassword) : undefined);
  }
}

/** Whether a gateway is older than this operator, and may be unready only for lack of a verdict. */
const mayHaveWithdrawn = (workload: TestedWorkload, { status }: Pod): boolean =>
  workload === 'gateway' &&
  (status?.containerStatuses ?? []).some(
    ({ state }) => new Date(state?.running?.startedAt ?? NaN).getTime() < performance.timeOrigin,
  );

/** Identifies one run of a pod's containers. */
const keyOf = ({ metadata, status }: Pod): string =>
  [
    metadata.uid,
    status?.podIP,
    ...(status?.containerStatuses ?? []).map((one) => one.restartCount),
  ].join();
