import type { BackupView } from '../../backup/status.ts';
import { PORTS, SECRET, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { fetchJson } from '../../common/system/http.ts';
import type { Report } from '../../migrate/process/supervisor.ts';
import type { OperatorView } from '../../operator/view.ts';
import type { Cuts } from '../../platform/kubernetes/cuts.ts';
import type { InstalledStack } from '../../platform/kubernetes/installed-stack.ts';
import { podsOf, type Pod } from '../../platform/kubernetes/objects.ts';
import { SERVERS, signalScript } from '../../platform/kubernetes/processes.ts';
import { redisRole } from '../../platform/local/stack/status.ts';
import type { Details, Fault, VirtualIp } from '../protocol.ts';
import { sharedNow } from './clock.ts';
import { pollGatewayPods } from './gateway-pods.ts';
import { KeepalivedPods, namedAsParts } from './keepalived-pods.ts';
import { lastLines, LINES } from './log-lines.ts';
import type { Happened, Platform, Seen, SeenGateway } from './platform.ts';
import { behindVirtualIp, type EdgeFault } from './proof.ts';
import { containerOf, PodSlots, startOf, type Slot } from './slots.ts';

const TIMEOUT_MS = 3000;
const STRIKE_MS = 20_000;
/** How long a killed server is shown as dead, unless its restart is observed earlier. */
const DEAD_MS = 20_000;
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
  readonly #redisRoles = new Map<string, string | null>();
  readonly #keepalived: KeepalivedPods;
  #slots: readonly Slot[] = [];
  #leader: Pod | undefined;
  /** The pod that makes backups. */
  #archiver: Pod | undefined;
  #reconciler: Pod | undefined;
  #view: OperatorView | null = null;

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

  readonly look = async (): Promise<Happened> => {
    const { stack } = this.#options;
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const [pods, workloads] = await Promise.all([stack.pods(signal), stack.workloads(signal)]);
    const before = new Map(this.#slots.map((slot) => [slot.name, slot]));
    this.#slots = this.#finder.update(pods, workloads);
    [this.#archiver] = podsOf(pods, WORKLOADS.backup);
    [this.#reconciler] = podsOf(pods, WORKLOADS.maintenance);
    await Promise.all([
      this.#keepalived.look(pods),
      ...this.#slots.filter(({ server }) => server === 'redis').map((slot) => this.#askRedis(slot)),
    ]);
    const restarted = this.#slots.filter((slot) => {
      const old = before.get(slot.name);
      if (old?.pod === undefined || startOf(old) === startOf(slot)) return false;
      return old.pod.metadata.uid === slot.pod?.metadata.uid && !this.#struck.has(slot.name);
    });
    for (const slot of this.#slots) {
      const isNew = this.#struck.get(slot.name)?.start !== startOf(slot);
      if (isNew && containerOf(slot)?.ready === true) this.#mended(slot.name);
      const isPaused = this.#struck.get(slot.name)?.fault === 'pause';
      if (isPaused && this.#processOf(slot) === 'runs') this.#mended(slot.name);
    }
    for (const name of this.#struck.keys()) {
      if (!this.#slots.some((slot) => slot.name === name)) this.#mended(name);
    }
    return { ended: restarted.map(({ name }) => ({ name, at: Date.now() })), said: [] };
  };

  readonly parts = (): readonly Seen[] =>
    this.#slots.map((slot) => {
      const { name, server, pod } = slot;
      const stands = pod?.metadata.uid === this.#leader?.metadata.uid ? 'acts' : 'stands by';
      const impaired = this.#view?.impairedPods?.find((one) => one.name === pod?.metadata.name);
      return {
        name,
        kind: server === 'edge' ? 'nginx' : server,
        process: this.#processOf(slot),
        role: server === 'operator' ? stands : (this.#redisRoles.get(name) ?? null),
        isCut: pod !== undefined && this.#options.cuts.has(pod),
        clients: null,
        problem: impaired?.problem,
        inService: impaired?.inService,
      };
    });

  readonly virtualIp = (): VirtualIp | null => {
    const { status } = this.#keepalived;
    if (status === undefined) return null;
    const isBypassed = this.#options.virtualUrl === undefined;
    return { ...namedAsParts(status, this.#slots), ...(isBypassed && { isBypassed }) };
  };

  readonly operator = async (): Promise<OperatorView | null> => {
    const { stack } = this.#options;
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const status =
      this.#leader === undefined
        ? null
        : await stack.statusOf(this.#leader, signal).catch(() => null);
    if (status?.acting === true) this.#view = status;
    else {
      const found = await stack.leader(signal).catch(() => null);
      [this.#leader, this.#view] = [found?.pod, found?.status ?? null];
    }
    // After killing a member, the dashboard shows it as dead. Clear that override once the operator
    // reports the member as unreachable, and use the operator's status from then on. The pod's
    // status would not show the recovery, because mysqld restarts inside the same container.
    for (const { name, role } of this.#view?.members ?? []) {
      if (role === 'unreachable' && this.#struck.get(name)?.fault === 'kill') this.#mended(name);
    }
    return this.#view;
  };

  readonly gateway = async (): Promise<SeenGateway | null> => {
    const slots = this.#slots.filter(({ server }) => server === 'gateway');
    const isListening = (slot: Slot): boolean =>
      containerOf(slot)?.ready === true && ['runs', 'ending'].includes(this.#processOf(slot));
    if (slots.length === 0) return null;
    return await pollGatewayPods(this.#options.stack, slots.filter(isListening));
  };

  readonly backup = async (): Promise<BackupView | null> => {
    const { stack } = this.#options;
    if (this.#archiver === undefined) return null;
    const port = await stack.forwards.to(this.#archiver, PORTS.backup);
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetch(`http://127.0.0.1:${port}/status`, { signal });
    return (await response.json()) as BackupView;
  };

  readonly migration = async (): Promise<Report> => {
    if (this.#reconciler === undefined) throw new Error('The reconciler has no pod.');
    const port = await this.#options.stack.forwards.to(this.#reconciler, PORTS.maintenance);
    return ((await fetchJson(port, '/status', TIMEOUT_MS)) as { migration: Report }).migration;
  };

  readonly strike = async (name: string, fault: Fault): Promise<number> => {
    const { pod, server, ...slot } = this.#found(name);
    if (fault === 'cut') {
      await this.#options.cuts.cut(pod, AbortSignal.timeout(STRIKE_MS));
      return Date.now();
    }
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
      const at = await this.#inject(name, pod, fault);
      if (broken !== undefined && virtualUrl !== undefined) {
        // The outage ends when the virtual IP moves, however long this nginx stays down.
        this.#struck.set(name, { fault, start, atMs: performance.now(), broken: undefined });
        this.#options.edgeBroken(behindVirtualIp(virtualUrl, fromMs, sharedNow()));
      }
      return at;
    } catch (error) {
      this.#mended(name);
      throw error;
    }
  };

  readonly bringBack = async (name: string): Promise<void> => {
    const { pod } = this.#found(name);
    const { cuts } = this.#options;
    if (cuts.has(pod)) await cuts.mend(pod, AbortSignal.timeout(STRIKE_MS));
    else await this.#signal(name, 'CONT');
    await this.#keepalived.resume(name);
    this.#mended(name);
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
    const since = startTime === undefined ? '–' : new Date(startTime).toLocaleTimeString('en-GB');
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

  async #inject(name: string, pod: Pod, fault: Exclude<Fault, 'cut'>): Promise<number> {
    if (fault === 'pause') await this.#keepalived.pause(name, pod);
    if (fault !== 'delete') return await this.#signal(name, fault === 'kill' ? 'KILL' : 'STOP');
    await this.#options.stack.kube.delete('pods', pod.metadata.name, { timeoutMs: STRIKE_MS });
    return Date.now();
  }

  /**
   * Sends a signal to a component's server.
   * @returns the time of the signal on the pod's clock, so that it is comparable with the times of
   * operator events
   */
  async #signal(name: string, signal: 'KILL' | 'STOP' | 'CONT'): Promise<number> {
    const { pod, server } = this.#found(name);
    const { container, process } = SERVERS[server];
    const where = { pod: pod.metadata.name, container };
    const limit = { signal: AbortSignal.timeout(STRIKE_MS) };
    const { kube } = this.#options.stack;
    try {
      const output = await kube.exec(where, signalScript(process, signal), limit);
      return Number(output) || Date.now();
    } catch (error) {
      // The shell can be killed with its container (exit code 137) before it prints the time.
      if (signal === 'KILL' && /\b137\b/.test((error as Error).message)) return Date.now();
      throw error;
    }
  }

  /** Clears the record of an injected fault once it has ended. */
  #mended(name: string): void {
    const broken = this.#struck.get(name)?.broken;
    if (broken !== undefined) this.#options.edgeBroken({ ...broken, untilMs: sharedNow() });
    this.#struck.delete(name);
    // Also resume the node's keepalived, which would otherwise stay frozen after Kubernetes
    // restarts a frozen nginx.
    void this.#keepalived.resume(name).catch(() => undefined);
  }

  async #askRedis({ name, pod }: Slot): Promise<void> {
    const { stack } = this.#options;
    const role =
      pod === undefined
        ? null
        : await stack.forwards.to(pod, PORTS.redis).then(
            (port) => redisRole(port, { password: stack.password(SECRET.redis), via: 'tls' }),
            () => null,
          );
    this.#redisRoles.set(name, role);
  }

  #processOf(slot: Slot): Seen['process'] {
    const { name, pod } = slot;
    if (pod === undefined) return 'gone';
    const container = containerOf(slot);
    const struck = this.#struck.get(name);
    if (struck?.start === startOf(slot)) {
      const forMs = performance.now() - struck.atMs;
      const isAwake = forMs > THAWED_MS && container?.ready === true;
      if (['freeze', 'pause'].includes(struck.fault) && !isAwake) return 'stopped';
      if (struck.fault === 'kill' && forMs < DEAD_MS) return 'gone';
    }
    if (pod.metadata.deletionTimestamp !== undefined) return 'ending';
    const isUp = container?.state?.running !== undefined && container.started !== false;
    return isUp ? 'runs' : 'starting';
  }
}
