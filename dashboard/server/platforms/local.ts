import { isAlive, signalGroup, stateOf } from '../../../common/system/processes.ts';
import { requireRunning, requireStatus } from '../../../platform/local/commands/running.ts';
import { localHistory } from '../../../platform/local/history/read.ts';
import { clientPortsOf } from '../../../platform/local/links/connections.ts';
import { pathsIn, portsFrom } from '../../../platform/local/stack/layout.ts';
import type { ProcessView } from '../../../platform/status/process.ts';
import type { StackStatus } from '../../../platform/status/view.ts';
import { canBeCut, type Details, type Fault, type Part } from '../../protocol.ts';
import { clock } from '../../words.ts';
import { sharedNow } from '../clock.ts';
import { metricsAt } from '../gateway-metrics.ts';
import { linesOf } from '../log-lines.ts';
import { behindVirtualIp, type EdgeFault } from '../test-load.ts';
import type { Observed, Platform, SeenGateway } from './platform.ts';

/**
 * While nginx has no clients, the dashboard lists nginx's connections only once per this many
 * polls. Listing them is expensive, because it scans all sockets.
 */
const PORTS_EVERY = 5;

/** The kinds of processes that have a card. The status's notes cover the others. */
const SHOWN = new Set(['nginx', 'web', 'redis', 'sentinel', 'mysql', 'gateway', 'operator']);

/** The options of {@link ThisMachine}. */
export interface MachineOptions {
  /** The data directory of the shard to observe. */
  readonly dataDir: string;
  /** Partitions a component from the network, or reconnects it. Only shard 0 with `--links` can. */
  readonly cut?: ((part: string, isCut: boolean) => void) | undefined;
  /** Called just before a fault is injected into an nginx. */
  readonly edgeBroken?: (fault: EdgeFault) => void;
}

/** The adapter for a local stack. It polls the supervisor, and injects faults with signals. */
export class ThisMachine implements Platform {
  readonly where = 'machine';
  readonly faults: readonly Fault[];
  readonly hint: string;
  readonly #options: MachineOptions;
  readonly #cut = new Set<string>();
  #status: StackStatus | undefined;
  /** Exits up to this time have been reported to the test clients. */
  #heardUntil = new Date().toISOString();
  /**
   * The client ports connected to each nginx, or null if the operating system does not report them.
   */
  readonly #ports = new Map<string, ReadonlySet<number> | null>();
  #looks = 0;
  /** The currently frozen nginx processes, by name. */
  readonly #frozen = new Map<string, EdgeFault>();

  constructor(options: MachineOptions) {
    this.#options = options;
    this.faults = options.cut ? ['kill', 'freeze', 'cut'] : ['kill', 'freeze'];
    this.hint = options.cut
      ? ''
      : 'To simulate network partitions in shard 0, start with: npx holdfast start --links';
  }

  readonly observe = async (): Promise<Observed> => {
    const status = await requireStatus(this.#options.dataDir).catch((error: unknown) => {
      this.#status = undefined;
      throw error;
    });
    this.#status = status;
    // An event's text begins with the process name, and names the signal that has killed it.
    for (const { at, code, text } of status.events) {
      if (code !== 'PROCESS_EXITED' || at <= this.#heardUntil || !text.includes('SIG')) continue;
      this.#edgeEnded(text.split(' ', 1)[0] ?? '', Date.parse(at));
    }
    this.#heardUntil =
      status.events.findLast(({ code }) => code === 'PROCESS_EXITED')?.at ?? this.#heardUntil;
    this.#seeClients(status);
    const cards = status.processes
      .filter(({ kind }) => SHOWN.has(kind))
      .map((one) => ({
        name: one.name,
        row: one.name,
        fault: this.#faultOf(one),
        clients: this.#ports.get(one.name)?.size,
      }));
    return { status, cards };
  };

  readonly events: Platform['events'] = () => localHistory(this.#options.dataDir);

  readonly gateway = async (): Promise<SeenGateway | null> => {
    const { gateway, processes = [] } = this.#status ?? {};
    if (gateway === undefined) return null;
    const { host, port, readPort } = gateway;
    const polls = processes
      .filter(({ kind }) => kind === 'gateway')
      .map(async (one) => ({
        name: one.name,
        start: String(one.pid),
        metrics: await metricsAt(one.port).catch(() => null),
      }));
    const readAddress = `${host}:${readPort}`;
    return { address: `${host}:${port}`, readAddress, processes: await Promise.all(polls) };
  };

  readonly strike = async (name: string, fault: Fault): Promise<void> => {
    const pid = this.#running(name);
    if (fault === 'cut' && !canBeCut(name)) {
      throw new Error(
        `${name} cannot be isolated: its traffic does not pass through the proxies of --links.`,
      );
    }
    const beside = fault === 'pause' ? [this.#running(keepalivedOf(name))] : [];
    if (name.startsWith('nginx')) this.#breakEdge(name, pid, fault);
    if (fault === 'cut') return this.#setCut(name, true);
    for (const one of [...beside, pid]) signalGroup(one, fault === 'kill' ? 'SIGKILL' : 'SIGSTOP');
  };

  readonly bringBack = async (name: string): Promise<void> => {
    if (this.#cut.has(name)) this.#setCut(name, false);
    // Resume nginx first, so that it is serving when its keepalived takes the address back.
    for (const pid of [this.#pidOf(name), this.#pidOf(keepalivedOf(name))])
      if (pid !== undefined) signalGroup(pid, 'SIGCONT');
    this.#running(name);
    this.#thawed(name, sharedNow());
  };

  readonly details = async (name: string): Promise<Details | undefined> => {
    const process = this.#status?.processes.find((one) => one.name === name);
    if (process === undefined) return undefined;
    const { pid, port, version, startedAt, restarts } = process;
    const since = startedAt === null ? '–' : clock(startedAt);
    const facts = [
      ['process', pid === null ? 'not running' : `pid ${pid}, port ${port}`],
      ['version', version ?? 'unknown'],
      ['started', `${since}${restarts === 0 ? '' : `; restarts so far: ${restarts}`}`],
    ] as const;
    return { facts, log: linesOf(pathsIn(this.#options.dataDir).log(name)) };
  };

  #faultOf({ name, pid }: ProcessView): Part['fault'] {
    if (pid !== null && stateOf(pid) === 'stopped') return 'frozen';
    return this.#cut.has(name) ? 'isolated' : undefined;
  }

  /** Reads the supervisor's record, because a PID from the last poll may have been reused. */
  #pidOf(name: string): number | undefined {
    const { processes } = requireRunning(this.#options.dataDir);
    return processes.find((one) => one.name === name && isAlive(one))?.pid;
  }

  /** @throws Error if the process is not running */
  #running(name: string): number {
    const pid = this.#pidOf(name);
    if (pid === undefined) throw new Error(`${name} is not running. Wait for its restart.`);
    return pid;
  }

  #seeClients({ virtualIp, processes, basePort }: StackStatus): void {
    // If there is a virtual IP, do not count clients. Each nginx then has its sockets in a separate
    // network namespace.
    if (virtualIp !== undefined) return;
    const edges = processes.filter(({ kind }) => kind === 'nginx');
    for (const name of this.#ports.keys())
      if (!edges.some((one) => one.name === name)) this.#ports.delete(name);
    const hasClients = [...this.#ports.values()].some((ports) => (ports?.size ?? 0) > 0);
    this.#looks += 1;
    if (!hasClients && this.#looks % PORTS_EVERY !== 1) return;
    const healthPorts = edges.map((_, index) => portsFrom(basePort).nginxHealth(index));
    for (const { name, pid } of edges) {
      if (pid !== null) this.#ports.set(name, clientPortsOf(pid, healthPorts));
    }
  }

  #setCut(name: string, isCut: boolean): void {
    this.#options.cut?.(name, isCut);
    if (isCut) this.#cut.add(name);
    else this.#cut.delete(name);
  }

  #breakEdge(name: string, pid: number, fault: Fault): void {
    if (this.#status?.virtualIp !== undefined) {
      return this.#options.edgeBroken?.(behindVirtualIp(this.#status.url, sharedNow()));
    }
    const fromMs = sharedNow();
    const ports = clientPortsOf(pid);
    const broken = { fromMs, untilMs: fault === 'freeze' ? Infinity : fromMs, ports };
    if (fault === 'freeze' && !this.#frozen.has(name)) this.#frozen.set(name, broken);
    this.#options.edgeBroken?.(this.#frozen.get(name) ?? broken);
  }

  /** Reports that an nginx has exited, with the connections that it had at the last poll. */
  #edgeEnded(name: string, at: number): void {
    const ports = this.#ports.get(name);
    const endedMs = sharedNow() - (Date.now() - at);
    if (this.#status?.virtualIp !== undefined && name.startsWith('nginx')) {
      return this.#options.edgeBroken?.(behindVirtualIp(this.#status.url, endedMs));
    }
    if (ports === undefined || this.#thawed(name, endedMs)) return;
    this.#options.edgeBroken?.({ fromMs: endedMs, untilMs: endedMs, ports });
  }

  /**
   * Extends the period in which test requests are allowed to fail, up to the moment when a frozen
   * nginx is resumed or killed. Requests to that nginx hang during the freeze, and fail only when
   * the freeze ends.
   * @returns false if the nginx was not frozen
   */
  #thawed(name: string, untilMs: number): boolean {
    const broken = this.#frozen.get(name);
    if (broken !== undefined) this.#options.edgeBroken?.({ ...broken, untilMs });
    return this.#frozen.delete(name);
  }
}

const keepalivedOf = (nginx: string): string => nginx.replace(/^nginx/, 'keepalived');
