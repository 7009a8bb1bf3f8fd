import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../common/errors/problem.ts';
import { serveStatus } from './http.ts';
import { Keepalived } from './keepalived.ts';
import { interfaceWith, KernelState, type VrrpPrograms } from './kernel.ts';
import type { NodeSettings } from './node.ts';
import { Probes } from './probe.ts';
import { StateLog } from './state-log.ts';

const POLL_MS = 100;
/** After so many silent polls, the node's own nginx counts as frozen. */
const FROZEN_POLLS = 5;
/** Longer, so that the connections of an nginx that only stalled survive the takeover. */
const PEER_GONE_POLLS = 30;
/** For a peer to take over: its preemption delay, and a margin. */
const HANDOVER_MS = 3000;
/** For clients to process the gratuitous ARP of the new master. */
const SETTLE_MS = 300;

export interface AgentOptions {
  readonly programs: VrrpPrograms;
  /** A writable directory for keepalived's files, as an absolute path. */
  readonly directory: string;
  /** Where the status and the metrics are served. */
  readonly listen: { readonly host: string; readonly port: number };
  /**
   * The current settings, called ten times a second. All but `virtualIp`, `interface` and
   * `routerId` may change.
   * @param isHealthy the latest result for one of the `healthUrls`
   */
  readonly settings: (isHealthy: (url: string) => boolean) => NodeSettings;
  /** Keeps the nftables rules at exit: connections that they translate outlive this agent. */
  readonly leavesRules?: boolean;
  readonly log: (line: string) => void;
}

/**
 * Runs one node of the virtual router until the signal aborts. It then hands the address over, and
 * removes the address and its nftables rules.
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
  /** Settles when nft has exited. Health checks do not wait for it. */
  #updatingRules: Promise<void> | undefined;
  #rulesError: unknown;
  /** Whether the rules have been updated since the peers were first polled. */
  #isRelaying = false;
  /** The peers that responded last while this node was the master. */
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
   * A master whose peers all fall silent may itself be cut off. It keeps relaying to them, or on its
   * return it would reset the connections that they have accepted meanwhile. So does a node that
   * has only just become the master: after its link was down, VRRP recovers before the probes do.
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

  /** Stopping keepalived would drop the address first. With priority 1, a peer preempts it. */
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
