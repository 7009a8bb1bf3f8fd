import type { Pod } from '../../../platform/kubernetes/objects.ts';
import type { Cuts } from '../../../platform/kubernetes/partitions.ts';
import { kubernetesHistory } from '../../../platform/kubernetes/status/history.ts';
import type { InstalledStack } from '../../../platform/kubernetes/status/installed-stack.ts';
import type { Probes } from '../../../platform/kubernetes/status/probes.ts';
import { SERVERS, signalServer } from '../../../platform/kubernetes/status/processes.ts';
import { kubernetesStatus } from '../../../platform/kubernetes/status/running-stack.ts';
import type { Details, Fault } from '../../protocol.ts';
import { clock } from '../../words.ts';
import { sharedNow } from '../clock.ts';
import { lastLines, LINES } from '../log-lines.ts';
import { behindVirtualIp, type EdgeFault } from '../test-load.ts';
import { pollGatewayPods } from './gateway-pods.ts';
import { KeepalivedPods } from './keepalived-pods.ts';
import type { Card, Observed, Platform, SeenGateway } from './platform.ts';
import { containerOf, PodSlots, startOf, type Slot } from './pod-slots.ts';

const TIMEOUT_MS = 3000;
const STRIKE_MS = 20_000;
/**
 * If a server that the dashboard froze is ready this many milliseconds later, the dashboard assumes
 * that someone else has resumed the server.
 */
const THAWED_MS = 15_000;

/** The last fault that the dashboard injected into a component. */
interface Struck {
  readonly fault: Fault;
  /** Identifies the affected container instance (see `startOf`). */
  readonly start: string;
  readonly atMs: number;
  /** The outage reported to the test clients, if the component is an nginx. */
  readonly broken: EdgeFault | undefined;
}

/** The options of {@link OnKubernetes}. */
export interface ClusterOptions {
  readonly stack: InstalledStack;
  readonly probes: Probes;
  readonly cuts: Cuts;
  readonly faults: readonly Fault[];
  readonly hint: string;
  /** Returns the address that reaches one specific nginx. */
  readonly addressOf: (part: string, pod: Pod) => string;
  /** The clients' only URL, if they use the virtual IP. */
  readonly virtualUrl?: string | undefined;
  /** Called just before a fault is injected into an nginx, and again when it has recovered. */
  readonly edgeBroken: (fault: EdgeFault) => void;
}

/** Observes the pods of an installation, and injects faults into them. */
export class OnKubernetes implements Platform {
  readonly where = 'kubernetes';
  readonly faults: readonly Fault[];
  readonly hint: string;
  readonly #options: ClusterOptions;
  readonly #finder = new PodSlots();
  readonly #struck = new Map<string, Struck>();
  readonly #keepalived: KeepalivedPods;
  #slots: readonly Slot[] = [];
  #leader: Pod | undefined;

  constructor(options: ClusterOptions) {
    [this.#options, this.faults, this.hint] = [options, options.faults, options.hint];
    this.#keepalived = new KeepalivedPods(options.stack.kube);
  }

  /** Resumes every keepalived that is still paused. */
  async close(): Promise<void> {
    await this.#keepalived.resumeAll();
  }

  /** The active operator's pod, or undefined while no operator is active. */
  get leader(): Pod | undefined {
    return this.#leader;
  }

  /** The pod that currently runs a component. */
  podOf(name: string): Pod | undefined {
    return this.#slots.find((slot) => slot.name === name)?.pod;
  }

  readonly observe = async (): Promise<Observed> => {
    const { stack, probes, virtualUrl } = this.#options;
    const signal = AbortSignal.timeout(STRIKE_MS);
    const [status, pods, workloads] = await Promise.all([
      kubernetesStatus(stack.kube, probes),
      stack.pods(signal),
      stack.workloads(signal),
    ]);
    this.#slots = this.#finder.update(pods, workloads);
    const leader = status.processes.find(({ role }) => role === 'acts' || role === 'paused');
    this.#leader = pods.find(({ metadata }) => metadata.name === leader?.name);
    for (const [name, struck] of this.#struck) {
      const slot = this.#slots.find((one) => one.name === name);
      if (slot === undefined || hasRecovered(slot, struck)) this.#noteRecovery(name);
    }
    const cards = this.#slots.map((slot) => this.#cardOf(slot));
    return { status, cards, isBypassed: virtualUrl === undefined };
  };

  readonly events: Platform['events'] = () => kubernetesHistory(this.#options.stack.kube);

  readonly gateway = async (): Promise<SeenGateway | null> => {
    const slots = this.#slots.filter(({ server }) => server === 'gateway');
    if (slots.length === 0) return null;
    const ready = slots.filter((slot) => containerOf(slot)?.ready === true);
    return await pollGatewayPods(this.#options.stack, ready);
  };

  readonly strike = async (name: string, fault: Fault): Promise<void> => {
    const { pod, server, ...slot } = this.#found(name);
    if (fault === 'cut') return await this.#options.cuts.cut(pod, AbortSignal.timeout(STRIKE_MS));
    const { virtualUrl } = this.#options;
    const fromMs = sharedNow();
    const broken =
      server !== 'edge'
        ? undefined
        : {
            fromMs,
            untilMs: Infinity,
            ports: null,
            addresses: new Set([virtualUrl ?? this.#options.addressOf(name, pod)]),
          };
    if (broken !== undefined) this.#options.edgeBroken(broken);
    const start = startOf({ ...slot, pod, server });
    this.#struck.set(name, { fault, start, atMs: performance.now(), broken });
    try {
      await this.#inject(name, pod, fault);
      if (broken !== undefined && virtualUrl !== undefined) {
        // The outage ends when the virtual IP moves, however long this nginx stays down.
        this.#struck.set(name, { fault, start, atMs: performance.now(), broken: undefined });
        this.#options.edgeBroken(behindVirtualIp(virtualUrl, fromMs, sharedNow()));
      }
    } catch (error) {
      this.#noteRecovery(name);
      throw error;
    }
  };

  readonly bringBack = async (name: string): Promise<void> => {
    const { pod } = this.#found(name);
    const { cuts } = this.#options;
    if (cuts.has(pod)) await cuts.mend(pod, AbortSignal.timeout(STRIKE_MS));
    else await this.#signal(name, 'CONT');
    await this.#keepalived.resume(name);
    this.#noteRecovery(name);
  };

  readonly placeOf = (name: string): string => {
    const pod = this.podOf(name)?.metadata.name ?? '(none)';
    return `pod ${pod} in namespace ${this.#options.stack.kube.namespace}`;
  };

  readonly details = async (name: string): Promise<Details | undefined> => {
    const slot = this.#slots.find((one) => one.name === name);
    if (slot === undefined) return undefined;
    const { pod, server } = slot;
    if (pod === undefined) return { facts: [['pod', 'none']], log: [] };
    const {
      metadata,
      spec,
      status: { startTime },
    } = pod;
    const where = { pod: metadata.name, container: SERVERS[server].container };
    const text = await this.#options.stack.kube
      .log(where, LINES, { timeoutMs: TIMEOUT_MS })
      .catch(() => '');
    const since = startTime === undefined ? '–' : clock(new Date(startTime).getTime());
    const { image = 'unknown', restartCount = 0 } = containerOf(slot) ?? {};
    const restarts = restartCount === 0 ? '' : `; restarts so far: ${restartCount}`;
    return {
      facts: [
        ['pod', `${metadata.name} on ${spec.nodeName ?? 'no node'}`],
        ['image', image],
        ['started', `${since}${restarts}`],
      ],
      log: text === '' ? [] : lastLines(text),
    };
  };

  #found(name: string): Slot & { readonly pod: Pod } {
    const slot = this.#slots.find((one) => one.name === name);
    if (slot === undefined) throw new Error(`Unknown component ${name}.`);
    const { pod } = slot;
    if (pod === undefined) throw new Error(`${name} has no pod. Kubernetes is creating a new one.`);
    return { ...slot, pod };
  }

  async #inject(name: string, pod: Pod, fault: Exclude<Fault, 'cut'>): Promise<void> {
    if (fault === 'pause') await this.#keepalived.pause(name, pod);
    if (fault !== 'delete') return await this.#signal(name, fault === 'kill' ? 'KILL' : 'STOP');
    await this.#options.stack.kube.delete('pods', pod.metadata.name, { timeoutMs: STRIKE_MS });
  }

  async #signal(name: string, signal: 'KILL' | 'STOP' | 'CONT'): Promise<void> {
    const { pod, server } = this.#found(name);
    await signalServer(this.#options.stack.kube, pod.metadata.name, SERVERS[server], signal);
  }

  /** Clears the record of an injected fault once it has ended. */
  #noteRecovery(name: string): void {
    const broken = this.#struck.get(name)?.broken;
    if (broken !== undefined) this.#options.edgeBroken({ ...broken, untilMs: sharedNow() });
    this.#struck.delete(name);
    // Also resume the node's keepalived, which would otherwise stay frozen after Kubernetes
    // restarts a frozen nginx.
    void this.#keepalived.resume(name).catch(() => undefined);
  }

  #cardOf(slot: Slot): Card {
    const { name, pod } = slot;
    const struck = this.#struck.get(name);
    const isFrozen = struck?.start === startOf(slot) && freezes(struck);
    const isCut = pod !== undefined && this.#options.cuts.has(pod);
    const fault = isFrozen ? 'frozen' : isCut ? 'isolated' : undefined;
    return { name, row: pod?.metadata.name, fault };
  }
}

const freezes = ({ fault }: Struck): boolean => fault === 'freeze' || fault === 'pause';

/** Whether a server is ready again, in a new container or because someone else has resumed it. */
const hasRecovered = (slot: Slot, struck: Struck): boolean =>
  containerOf(slot)?.ready === true &&
  (struck.start !== startOf(slot) ||
    (freezes(struck) && performance.now() - struck.atMs > THAWED_MS));
