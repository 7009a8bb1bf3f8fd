/*
 * The agent for one node of the virtual IP. It runs keepalived, and tells keepalived whether nginx
 * is healthy. It also relays packets to peers, so that open connections survive when the virtual IP
 * moves.
 *
 * - keepalived.ts, conf.ts: the keepalived process and its configuration
 * - probe.ts: health checks of the local nginx and of the peers
 * - kernel.ts, rules.ts: the nftables rules, and removal of the address
 * - state-log.ts, http.ts: events, status and metrics
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../errors/problem.ts';
import { serveStatus } from './http.ts';
import { Keepalived } from './keepalived.ts';
import { interfaceWith, KernelState, type VrrpPrograms } from './kernel.ts';
import type { NodeSettings } from './node.ts';
import { Probes } from './probe.ts';
import { StateLog } from './state-log.ts';

const POLL_MS = 100;
/** The node's own nginx counts as frozen after this many polls without a response. */
const FROZEN_POLLS = 5;
/**
 * After this many failed health polls of a peer node, this node stops relaying packets to the peer.
 * The limit is higher than `FROZEN_POLLS`. A peer whose nginx stalls briefly therefore loses the
 * virtual IP, but still gets the packets of its open connections.
 */
const PEER_GONE_POLLS = 30;
/**
 * The time allowed at shutdown for a peer to take over the virtual IP: VRRP's preemption delay plus
 * a margin.
 */
const HANDOVER_MS = 3000;
/** The time allowed for clients to process the new master's gratuitous ARP. */
const SETTLE_MS = 300;

export interface AgentOptions {
  readonly programs: VrrpPrograms;
  /** A writable directory for keepalived's files, as an absolute path. */
  readonly directory: string;
  /** Where the status and the metrics are served. */
  readonly listen: { readonly host: string; readonly port: number };
  /**
   * Returns the current settings. The agent calls this function ten times a second. All settings
   * except `virtualIp`, `interface` and `routerId` may change between calls.
   * @param isHealthy returns the latest health check result for one of the `healthUrls`
   */
  readonly settings: (isHealthy: (url: string) => boolean) => NodeSettings;
  /**
   * Whether to keep the nftables rules at exit, so that connections that depend on the rules
   * outlive this agent.
   */
  readonly leavesRules?: boolean;
  readonly log: (line: string) => void;
}

/**
 * Runs one VRRP node until the signal aborts. Then hands the virtual IP over to a peer, and removes
 * the address and the nftables rules from this node.
 * @throws Problem when the rules cannot be loaded or keepalived exits. The caller should exit.
 */
export async function runAgent(options: AgentOptions, signal: AbortSignal): Promise<void> {
  const node = options.settings(() => false);
  const kernel = new KernelState(options.programs);
  await kernel.removeAddress(node);
  await kernel.applyRules(node, []);
  try {
    const keepalived = new Keepalived(options.programs.keepalived, options.directory, node);
    try {
      await new Agent(options, node, kernel, keepalived).run(signal);
    } finally {
      await keepalived.stop();
    }
  } finally {
    await kernel.removeAddress(node);
    if (options.leavesRules !== true) await kernel.removeRules(node);
  }
}

class Agent {
  readonly #options: AgentOptions;
  readonly #kernel: KernelState;
  readonly #keepalived: Keepalived;
  readonly #states: StateLog;
  readonly #probes = new Probes(() => this.#reportHealth());
  #node: NodeSettings;
  /**
   * The nftables update in progress. It runs in the background, so that it does not delay health
   * checks.
   */
  #updatingRules: Promise<void> | undefined;
  #rulesError: unknown;
  /**
   * Whether the nftables rules that relay packets to peer nodes are loaded. This node reports
   * itself unhealthy until they are.
   */
  #isRelaying = false;
  /** The peers that most recently responded while this node was the master. */
  #backups: readonly string[] = [];
  #pollsAsMaster = 0;

  constructor(
    options: AgentOptions,
    node: NodeSettings,
    kernel: KernelState,
    keepalived: Keepalived,
  ) {
    this.#options = options;
    this.#node = node;
    this.#kernel = kernel;
    this.#keepalived = keepalived;
    this.#states = new StateLog(options.log);
  }

  async run(signal: AbortSignal): Promise<void> {
    const server = await serveStatus(this.#options.listen, () => this.#states.status(this.#node));
    try {
      while (!signal.aborted) await this.#step();
      await this.#handOver();
    } finally {
      this.#probes.poll([]);
      server.close();
      server.closeAllConnections();
      await this.#updatingRules;
    }
  }

  async #step(): Promise<void> {
    const { failure, canReload } = this.#keepalived;
    if (failure !== undefined)
      throw new Problem(`keepalived ${failure}. Its log is above.`, { code: 'START_FAILED' });
    if (this.#rulesError !== undefined) throw this.#rulesError;
    if (canReload) {
      this.#node = this.#options.settings((url) => this.#isUp(url));
      this.#keepalived.configure(this.#node);
    }
    const { healthUrls, peers } = this.#node;
    this.#probes.poll([...healthUrls, ...peers.map(({ healthUrl }) => healthUrl)]);
    await sleep(POLL_MS);
    this.#updatingRules ??= this.#kernel
      .applyRules(this.#node, this.#relayPeers())
      .then(() => void (this.#isRelaying = true))
      .catch((error: unknown) => void (this.#rulesError = error))
      .finally(() => (this.#updatingRules = undefined));
    this.#reportHealth();
    const isHolder = interfaceWith(this.#node.virtualIp) !== undefined;
    this.#states.observe(this.#node, { isHolder, isHealthy: this.#isHealthy() });
    this.#pollsAsMaster = isHolder ? this.#pollsAsMaster + 1 : 0;
  }

  #isHealthy(): boolean {
    return this.#isRelaying && this.#node.healthUrls.some((url) => this.#isUp(url));
  }

  #isUp(url: string): boolean {
    return this.#probes.statusOf(url, FROZEN_POLLS) === 200;
  }

  #reportHealth(): void {
    this.#keepalived.setHealthy(this.#isHealthy());
  }

  /**
   * Chooses the peers to which this node relays the packets of TCP connections that it does not
   * know. Normally these are the peers that respond to health checks.
   *
   * If no peer responds, this node may itself be partitioned, so it keeps relaying to the previous
   * peers. Without relaying, it would reset the peers' new connections as soon as the partition
   * ended. A node that has just become the VRRP master also relays to unresponsive peers. They may
   * already be reachable, because VRRP recovers from a link outage before the health checks do.
   */
  #relayPeers(): readonly string[] {
    const recent = this.#respondingPeers(1);
    if (recent.length > 0) this.#backups = this.#states.state === 'master' ? recent : [];
    const responding = this.#respondingPeers();
    if (responding.length > 0) return responding;
    const isNew = this.#pollsAsMaster <= PEER_GONE_POLLS;
    return this.#node.peers
      .filter(({ healthUrl }) => !this.#probes.isRefused(healthUrl, Infinity))
      .map(({ address }) => address)
      .filter((address) => isNew || this.#backups.includes(address));
  }

  #respondingPeers(polls = PEER_GONE_POLLS): readonly string[] {
    return this.#node.peers
      .filter(
        ({ healthUrl, outlivesServer = false }) =>
          this.#probes.statusOf(healthUrl, polls) !== undefined ||
          ((outlivesServer || this.#probes.isClosing(healthUrl)) &&
            this.#probes.isRefused(healthUrl, polls)),
      )
      .map(({ address }) => address);
  }

  /**
   * Lowers this node's VRRP priority to 1, so that a peer takes over the virtual IP. Simply
   * stopping keepalived would remove the virtual IP before any peer has it.
   */
  async #handOver(): Promise<void> {
    const { priority, advertMs } = this.#node;
    this.#keepalived.setPenalty(priority - 1);
    if (this.#states.state !== 'master') return;
    const endsAt = performance.now() + HANDOVER_MS + 4 * advertMs;
    const isWaiting = (): boolean =>
      this.#states.state === 'master' && this.#respondingPeers().length > 0;
    while (isWaiting() && performance.now() < endsAt) await this.#step();
    await sleep(SETTLE_MS);
  }
}
