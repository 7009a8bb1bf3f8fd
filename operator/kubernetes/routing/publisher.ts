import type { HealthEvent } from '../../../common/health/layer-health.ts';
import { USERS } from '../../../common/names.ts';
import { servingPrimary } from '../../decide/roles.ts';
import type { PodHealth } from '../../view.ts';
import { type ReconcilerOptions, Reconciler } from '../reconciler.ts';
import { difference, layerLabels, memberLabels, type Labels, type ProbedPod } from './labels.ts';
import { PROBED_LAYERS, Prober, viewOf } from './prober.ts';
import { PodSelfTests } from './self-tests.ts';

/** Interval between label updates, ms. */
const ROUND_MS = 250;
const IDLE_ROUND_MS = 1000;
/** How often the cluster's initialized marker is read until it is set, ms. */
const MARK_MS = 1000;

/**
 * Publishes the pods' roles and health as the labels that Services select on. Writes only while
 * this operator holds the lease.
 */
export class Publisher {
  readonly #options: ReconcilerOptions;
  readonly #prober: Prober;
  readonly #selfTests: PodSelfTests;
  readonly #reconciler: Reconciler;
  /** Pods whose labels are being written, by uid. */
  readonly #writing = new Set<string>();
  /** When each member's current pod was first seen, by member name. */
  readonly #firstSeen = new Map<string, { readonly uid: string; readonly since: number }>();
  #cancel: (() => void) | undefined;
  #markReadAt = -Infinity;

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    this.#prober = new Prober(options.pods, options.clock, () => this.#isIdle);
    this.#selfTests = new PodSelfTests({
      pods: options.pods,
      isActive: () => options.lease.held,
      isIdle: () => this.#isIdle,
      servicePassword: options.passwords[USERS.service] ?? '',
      onEvent: (event) => this.#report(event),
    });
    this.#reconciler = new Reconciler(options);
  }

  get impairedPods(): readonly PodHealth[] {
    return this.#selfTests.impaired;
  }

  /**
   * A standby probes only if it may have to take over, or while a pod is out of service. Without
   * results of its own, it would return that pod to service when it takes over.
   */
  get #isIdle(): boolean {
    const { lease, pods } = this.#options;
    const probed = ([...PROBED_LAYERS, 'gateway'] as const).flatMap((layer) => pods.all(layer));
    return lease.isRelieved && probed.map(viewOf).every((pod) => pod.ready && pod.inService);
  }

  /** Starts probing and publishing. */
  start(): void {
    this.#prober.start();
    this.#round();
  }

  stop(): void {
    this.#prober.stop();
    this.#selfTests.stop();
    this.#cancel?.();
  }

  /** Brings the pod labels up to date. Called whenever a pod's role or health may have changed. */
  nudge(): void {
    const { lease, operator } = this.#options;
    if (!lease.held) return;
    const unfit = new Set(
      this.impairedPods.filter(({ inService }) => inService === false).map(({ name }) => name),
    );
    // Take terminating web pods out of service by changing the label that the web Service selects
    // on. A failing readiness probe would not be enough, because that Service also routes to pods
    // that are not ready.
    for (const layer of PROBED_LAYERS)
      this.#label(
        layerLabels(this.#prober.layer(layer), layer === 'web' ? 'are withdrawn' : 'stay', unfit),
      );
    const observation = operator.loop.observe();
    this.#label(
      memberLabels(observation, this.#members()),
      servingPrimary(observation.members)?.name,
    );
  }

  #report({ name, code, text }: HealthEvent): void {
    const { journal } = this.#options.operator.context;
    if (code === 'PROCESS_IMPAIRED' || code === 'PROCESS_WITHDRAWN')
      journal.warn(code, `${name} ${text}`);
    else journal.note(code, `${name} ${text}`);
    this.nudge();
  }

  #round(): void {
    const { clock, lease } = this.#options;
    this.#cancel = clock.after(this.#isIdle ? IDLE_ROUND_MS : ROUND_MS, () => this.#round());
    this.#readMark();
    this.#selfTests.followPods();
    if (!lease.held) return;
    this.nudge();
    if (!this.#options.operator.loop.isChanging) this.#reconciler.round();
  }

  /**
   * Polls Kubernetes for the marker that says the MySQL cluster has been bootstrapped. A standby
   * operator polls too, so that it already has the answer when it takes over.
   */
  #readMark(): void {
    const { state, clock } = this.#options;
    if (state.isMarked || clock.now() - this.#markReadAt < MARK_MS) return;
    this.#markReadAt = clock.now();
    void state.load().catch(() => undefined);
  }

  /** The MySQL pods. Their health comes from the operator's MySQL polls instead of HTTP probes. */
  #members(): readonly ProbedPod[] {
    const {
      pods,
      clock,
      operator: {
        context: { watch },
      },
    } = this.#options;
    const silence = watch.lastContactMs();
    const hasResponded = new Set(
      watch
        .known()
        .filter(({ status }) => status !== undefined)
        .map(({ name }) => name),
    );
    return pods.all('mysql').map((pod) => {
      const { name, uid } = pod.metadata;
      const seen = this.#firstSeen.get(name);
      const since = seen?.uid === uid ? seen.since : clock.now();
      this.#firstSeen.set(name, { uid, since });
      const overdueMs = Math.max(0, (silence.get(name) ?? 0) - watch.graceMs(name));
      return {
        ...viewOf(pod),
        silentMs: hasResponded.has(name) ? overdueMs : undefined,
        knownMs: clock.now() - since,
      };
    });
  }

  #label(wanted: ReadonlyMap<string, Labels>, primary?: string): void {
    const { api, paths, pods, trouble } = this.#options;
    for (const [name, all] of wanted) {
      const pod = pods.get(name);
      const labels = pod && difference(pod, all, primary);
      if (pod === undefined || labels === undefined) continue;
      const { uid } = pod.metadata;
      if (this.#writing.has(uid)) continue;
      this.#writing.add(uid);
      // The UID makes the patch fail if a newer pod has taken the name.
      const body = { metadata: { uid, labels } };
      void api
        .call({ verb: 'patch', path: paths.pods(name), body })
        .catch((error: unknown) => trouble((error as Error).message))
        .finally(() => this.#writing.delete(uid));
    }
  }
}
