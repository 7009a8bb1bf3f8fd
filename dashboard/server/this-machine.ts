import type { BackupView } from '../../backup/status.ts';
import { fetchJson } from '../../common/system/http.ts';
import { signalGroup, stateOf } from '../../common/system/processes.ts';
import type { Report } from '../../migrate/process/supervisor.ts';
import type { OperatorView } from '../../operator/view.ts';
import { clientPortsOf } from '../../platform/local/links/connections.ts';
import { baseOf, portsFrom } from '../../platform/local/stack/layout.ts';
import type { SupervisorEventCode } from '../../platform/local/supervisor/events.ts';
import type { ProcessView } from '../../platform/status/process.ts';
import type { StackStatus } from '../../platform/status/view.ts';
import { canBeCut, type Details, type Fault, type VirtualIp } from '../protocol.ts';
import { sharedNow } from './clock.ts';
import type { Entry } from './event-log.ts';
import { metricsAt } from './gateway-metrics.ts';
import { linesOf } from './log-lines.ts';
import type { Happened, Platform, Seen, SeenGateway } from './platform.ts';
import { behindVirtualIp, type EdgeFault } from './proof.ts';

const TIMEOUT_MS = 1500;
/**
 * While nginx has no clients, the dashboard lists nginx's connections only once per this many
 * polls. Listing them is expensive, because it scans all sockets.
 */
const PORTS_EVERY = 5;

/** Kinds of processes that `holdfast scale` removes. */
const SCALABLE: ReadonlySet<string> = new Set(['nginx', 'web', 'redis', 'sentinel']);

/** The options of {@link ThisMachine}. */
export interface MachineOptions {
  readonly statusPort: number;
  readonly operatorPort: number;
  /** The number of the shard to observe. Omitted for shard 0. */
  readonly shard?: number;
  /** Whether the stack runs with `--links`, whose proxies make network partitions possible. */
  readonly canCut: boolean;
  /** Returns the path of a component's log file. */
  readonly logOf: (part: string) => string;
  /** Partitions a component from the network, or reconnects it. */
  readonly cut: (part: string, isCut: boolean) => void;
  /** Called just before a fault is injected into an nginx. */
  readonly edgeBroken: (fault: EdgeFault) => void;
}

/** The adapter for a local stack. It polls the supervisor, and injects faults with signals. */
export class ThisMachine implements Platform {
  readonly where = 'machine';
  readonly faults: readonly Fault[];
  readonly hint: string;
  readonly #options: MachineOptions;
  readonly #cut = new Set<string>();
  #processes: readonly ProcessView[] = [];
  /** The PIDs that the dashboard has killed. On a busy machine, they take a moment to exit. */
  readonly #killed = new Set<number>();
  /**
   * The PIDs that had exited before the last poll. If the supervisor still lists such a PID, the
   * process is shown as failed.
   */
  #exited: ReadonlySet<number | null> = new Set();
  #backup: BackupView | null = null;
  #virtualIp: VirtualIp | null = null;
  #gateway: StackStatus['gateway'];
  #migration: Report;
  /** The service's address. */
  #url = '';
  /**
   * The client ports connected to each nginx, or null if the operating system does not report them.
   */
  readonly #ports = new Map<string, ReadonlySet<number> | null>();
  #looks = 0;
  /** The currently frozen nginx processes, by name. */
  readonly #frozen = new Map<string, EdgeFault>();

  constructor(options: MachineOptions) {
    this.#options = options;
    this.faults = options.canCut ? ['kill', 'freeze', 'cut'] : ['kill', 'freeze'];
    const noCuts =
      options.shard === undefined
        ? 'To simulate network partitions, start with: npx holdfast start --links'
        : 'On one machine, only shard 0 can have network partitions.';
    this.hint = options.canCut ? '' : noCuts;
  }

  readonly look = async (since: number): Promise<Happened> => {
    const { statusPort, shard } = this.#options;
    const exited = this.#processes.filter(({ pid }) => pid !== null && stateOf(pid) === 'gone');
    const status = (await fetchJson(statusPort, '/status', TIMEOUT_MS)) as StackStatus;
    this.#exited = new Set(exited.map(({ pid }) => pid));
    [this.#virtualIp, this.#url] = [status.virtualIp ?? null, status.url];
    const said = this.#processes.length === 0 && shard === undefined ? isUp(status) : [];
    this.#processes = status.processes;
    const pids = new Set(status.processes.map(({ pid }) => pid));
    for (const pid of this.#killed) if (!pids.has(pid)) this.#killed.delete(pid);
    this.#backup = status.backup ?? null;
    this.#gateway = status.gateway;
    this.#migration = status.migration;
    const recent = (wanted: SupervisorEventCode) =>
      status.events
        .filter(({ at, code }) => code === wanted && Date.parse(at) > since)
        .map(({ at, text }) => ({ at: Date.parse(at), text }));
    // Select the processes that a signal killed. An event's text begins with the process name, and
    // includes the name of the signal, if any.
    const ended = recent('PROCESS_EXITED')
      .filter(({ text }) => text.includes('SIG'))
      .map(({ at, text }) => ({ name: text.split(' ', 1)[0] ?? '', at }));
    const unresponsive = recent('PROCESS_UNRESPONSIVE').map((event): Entry => ({
      ...event,
      sign: 'dead',
      more: 'The supervisor restarts it.',
    }));
    for (const { name, at } of ended) this.#edgeEnded(name, at);
    this.#seeClients();
    return { ended, said: [...said, ...unresponsive] };
  };

  /**
   * Lists the processes that have their own dashboard card. Four kinds have none: keepalived
   * appears on the nginx card, the migration follower appears as a banner, a sync proxy belongs to
   * its member, and the relay only simulates the network.
   */
  readonly parts = (): readonly Seen[] =>
    this.#processes
      .filter(({ kind }) => !['keepalived', 'relay', 'follower', 'sync'].includes(kind))
      .map((one) => ({
        name: one.name,
        kind: one.kind,
        role: one.kind === 'redis' ? one.role : null,
        isCut: this.#cut.has(one.name),
        process: this.#processOf(one),
        clients: this.#ports.get(one.name)?.size ?? null,
        problem: one.problem,
        inService: one.inService,
      }));

  readonly virtualIp = (): VirtualIp | null => this.#virtualIp;

  readonly operator = async (): Promise<OperatorView | null> => {
    const status = fetchJson(this.#options.operatorPort, '/status', TIMEOUT_MS);
    return (await status.catch(() => null)) as OperatorView | null;
  };

  readonly gateway = async (): Promise<SeenGateway | null> => {
    if (this.#gateway === undefined) return null;
    const { host, port, readPort } = this.#gateway;
    const polls = this.#processes
      .filter((one) => one.kind === 'gateway' && this.#processOf(one) === 'runs')
      .map(async (one) => ({
        name: one.name,
        start: String(one.pid),
        metrics: await metricsAt(one.port).catch(() => null),
      }));
    const processes = await Promise.all(polls);
    return { address: `${host}:${port}`, readAddress: `${host}:${readPort}`, processes };
  };

  readonly backup = (): Promise<BackupView | null> => Promise.resolve(this.#backup);

  readonly migration = (): Promise<Report> => Promise.resolve(this.#migration);

  readonly strike = async (name: string, fault: Fault): Promise<number> => {
    const { pid, kind } = this.#running(name);
    if (fault === 'cut' && !canBeCut(name)) {
      throw new Error(
        `${name} cannot be isolated: its traffic does not pass through the proxies of --links.`,
      );
    }
    const beside = fault === 'pause' ? [this.#running(keepalivedOf(name)).pid] : [];
    const at = Date.now();
    if (kind === 'nginx') this.#breakEdge(name, pid, fault);
    if (fault === 'kill') this.#killed.add(pid);
    if (fault === 'cut') this.#setCut(name, true);
    else
      for (const one of [...beside, pid])
        signalGroup(one, fault === 'kill' ? 'SIGKILL' : 'SIGSTOP');
    return at;
  };

  readonly bringBack = async (name: string): Promise<void> => {
    if (this.#cut.has(name)) this.#setCut(name, false);
    // Resume nginx first, so that it is serving when its keepalived takes the address back.
    for (const one of [name, keepalivedOf(name)]) {
      const pid = this.#processes.find((process) => process.name === one)?.pid ?? null;
      if (pid !== null) signalGroup(pid, 'SIGCONT');
    }
    this.#running(name);
    this.#thawed(name, sharedNow());
  };

  readonly details = async (name: string): Promise<Details | undefined> => {
    const process = this.#processes.find((one) => one.name === name);
    if (process === undefined) return undefined;
    const { pid, port, version, startedAt, restarts } = process;
    const since = startedAt === null ? '–' : new Date(startedAt).toLocaleTimeString('en-GB');
    const facts = [
      ['process', pid === null ? 'not running' : `pid ${pid}, port ${port}`],
      ['version', version ?? 'unknown'],
      ['started', `${since}${restarts === 0 ? '' : `; restarts so far: ${restarts}`}`],
    ] as const;
    return { facts, log: linesOf(this.#options.logOf(name)) };
  };

  #processOf({ kind, pid, state }: ProcessView): Seen['process'] {
    if (['stopping', 'stopped'].includes(state) && SCALABLE.has(kind)) return 'ending';
    if (pid === null || this.#killed.has(pid)) return 'gone';
    const process = stateOf(pid);
    if (process === 'gone' && SCALABLE.has(kind) && !this.#exited.has(pid)) return 'exited';
    return process === 'runs' && state !== 'running' ? 'starting' : process;
  }

  /**
   * Returns the running process with this name.
   * @throws Error if the process is unknown or not running
   */
  #running(name: string): ProcessView & { readonly pid: number } {
    const process = this.#processes.find((one) => one.name === name);
    if (process === undefined) throw new Error(`Unknown component ${name}.`);
    const { pid } = process;
    if (pid === null) throw new Error(`${name} is not running. It is being restarted.`);
    return { ...process, pid };
  }

  #seeClients(): void {
    // If there is a virtual IP, do not count clients. Each nginx then has its sockets in a separate
    // network namespace.
    if (this.#virtualIp !== null) return;
    const names = new Set(this.#processes.map(({ name }) => name));
    for (const name of this.#ports.keys()) if (!names.has(name)) this.#ports.delete(name);
    const hasClients = [...this.#ports.values()].some((ports) => (ports?.size ?? 0) > 0);
    this.#looks += 1;
    if (!hasClients && this.#looks % PORTS_EVERY !== 1) return;
    const { nginxHealth } = portsFrom(baseOf(this.#options.statusPort));
    const edges = this.#processes.filter(({ kind }) => kind === 'nginx');
    const healthPorts = edges.map((_, index) => nginxHealth(index));
    for (const { name, pid } of edges) {
      if (pid !== null) this.#ports.set(name, clientPortsOf(pid, healthPorts));
    }
  }

  #setCut(name: string, isCut: boolean): void {
    this.#options.cut(name, isCut);
    if (isCut) this.#cut.add(name);
    else this.#cut.delete(name);
  }

  #breakEdge(name: string, pid: number, fault: Fault): void {
    if (this.#virtualIp !== null) {
      return this.#options.edgeBroken(behindVirtualIp(this.#url, sharedNow()));
    }
    const fromMs = sharedNow();
    const ports = clientPortsOf(pid);
    const broken = { fromMs, untilMs: fault === 'freeze' ? Infinity : fromMs, ports };
    if (fault === 'freeze' && !this.#frozen.has(name)) this.#frozen.set(name, broken);
    this.#options.edgeBroken(this.#frozen.get(name) ?? broken);
  }

  /** Reports that an nginx has exited, with the connections that it had at the last poll. */
  #edgeEnded(name: string, at: number): void {
    const ports = this.#ports.get(name);
    const endedMs = sharedNow() - (Date.now() - at);
    if (this.#virtualIp !== null && name.startsWith('nginx')) {
      return this.#options.edgeBroken(behindVirtualIp(this.#url, endedMs));
    }
    if (ports === undefined || this.#thawed(name, endedMs)) return;
    this.#options.edgeBroken({ fromMs: endedMs, untilMs: endedMs, ports });
  }

  /**
   * Extends the period in which test requests are allowed to fail, up to the moment when a frozen
   * nginx is resumed or killed. Requests to that nginx hang during the freeze, and fail only when
   * the freeze ends.
   * @returns false if the nginx was not frozen
   */
  #thawed(name: string, untilMs: number): boolean {
    const broken = this.#frozen.get(name);
    if (broken !== undefined) this.#options.edgeBroken({ ...broken, untilMs });
    return this.#frozen.delete(name);
  }
}

const keepalivedOf = (nginx: string): string => nginx.replace(/^nginx/, 'keepalived');

/** Returns the event log's first entry, "holdfast is up", once the stack is ready. */
function isUp({ startedAt, readySeconds, processes }: StackStatus): readonly Entry[] {
  if (readySeconds === null) return [];
  const more = `${processes.length} processes, ready after ${readySeconds.toFixed(1)} s.`;
  const at = Date.parse(startedAt) + readySeconds * 1000;
  return [{ at, sign: 'yes', text: 'holdfast is up', more }];
}
