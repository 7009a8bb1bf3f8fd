import { setTimeout as sleep } from 'node:timers/promises';
import { ConfigError } from '../../common/config/environment.ts';
import { APP, EDGE_NODE_LABEL, LABELS, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { Api, defaultKubeConfig, pathsOf, type List } from '../../common/kubernetes-client/api.ts';
import { Pods } from '../kubernetes/pods.ts';
import { PodWatch } from '../kubernetes/watch.ts';
import type { Clock } from '../ports.ts';
import type { AgentConfig } from './config.ts';
import { LocalEdges } from './local-edges.ts';
import { EDGE_NODES_PATH, membersOf, type EdgeNode, type VrrpMember } from './members.ts';

const NODES_EVERY_MS = 2000;
const NODES_DEADLINE_MS = 10_000;
/**
 * How long a node stays a VRRP peer after losing its edge label (which marks nodes that run nginx).
 * This gives the node time to hand over the virtual IP.
 */
const DEPARTURE_MS = 30_000;

const CLOCK: Clock = {
  now: () => performance.now(),
  sleep: (ms, signal) => sleep(ms, undefined, signal && { signal }),
  after: (ms, call) => {
    const timer = setTimeout(call, ms).unref();
    return () => clearTimeout(timer);
  },
};

/**
 * Watches the edge nodes (those that run nginx) and this node's nginx pods, until the process
 * exits. While the Kubernetes API server is unavailable, the last known state is used, so the
 * virtual IP can still fail over.
 */
export class Discovery {
  readonly edges = new LocalEdges();
  readonly #config: AgentConfig;
  readonly #log: (line: string) => void;
  readonly #api = new Api(defaultKubeConfig());
  readonly #members = new Map<string, { readonly member: VrrpMember; readonly seenAt: number }>();
  readonly #problems = new Map<string, string | undefined>();
  #own: VrrpMember | undefined;

  constructor(config: AgentConfig, log: (line: string) => void) {
    this.#config = config;
    this.#log = log;
  }

  /**
   * This node's VRRP settings.
   * @throws ConfigError if this node is not an edge node (a node labeled to run nginx)
   */
  get own(): VrrpMember {
    if (this.#own !== undefined) return this.#own;
    const label = `${EDGE_NODE_LABEL.key}=${EDGE_NODE_LABEL.value}`;
    throw new ConfigError([
      `The node ${this.#config.node} needs the label ${label} and an IPv4 InternalIP`,
    ]);
  }

  get peers(): readonly VrrpMember[] {
    return [...this.#members.values()]
      .map(({ member }) => member)
      .filter(({ node }) => node !== this.#config.node);
  }

  /** Resolves when the nodes are known. @throws ApiError */
  async start(): Promise<void> {
    await this.#readNodes();
    const { namespace, node } = this.#config;
    const pods = new Pods();
    new PodWatch({
      api: this.#api,
      path: pathsOf(namespace).pods(),
      labelSelector: `${LABELS.name}=${APP},${LABELS.component}=${WORKLOADS.edge}`,
      pods,
      clock: CLOCK,
      changed: () => this.edges.update(pods.all().filter(({ spec }) => spec?.nodeName === node)),
      trouble: (text) => this.#report('pods', text),
    }).start();
    void this.#followNodes();
  }

  async #followNodes(): Promise<void> {
    for (;;) {
      await sleep(NODES_EVERY_MS);
      await this.#readNodes().then(
        () => this.#report('nodes', undefined),
        (error: Error) => this.#report('nodes', error.message),
      );
    }
  }

  async #readNodes(): Promise<void> {
    const { items } = await this.#api.call<List<EdgeNode>>({
      verb: 'get',
      path: EDGE_NODES_PATH,
      deadlineMs: NODES_DEADLINE_MS,
    });
    const now = CLOCK.now();
    for (const member of membersOf(items, this.#config.priorities)) {
      this.#members.set(member.node, { member, seenAt: now });
      if (member.node === this.#config.node) this.#own = member;
    }
    for (const [node, { seenAt }] of this.#members)
      if (now - seenAt > DEPARTURE_MS) this.#members.delete(node);
    this.#report('label', this.#own?.problem);
  }

  /** Logs a problem when it first appears or changes, and not again while it persists. */
  #report(subject: string, problem: string | undefined): void {
    if (problem !== undefined && problem !== this.#problems.get(subject)) this.#log(problem);
    this.#problems.set(subject, problem);
  }
}
