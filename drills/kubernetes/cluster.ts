import { needsApi } from '../../common/deployment/database-only.ts';
import { podNames, PORTS, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import type { TlsPeer } from '../../common/mysql-client/connections/encryption.ts';
import { USERS } from '../../common/names.ts';
import { OnKubernetes } from '../../dashboard/server/platforms/kubernetes.ts';
import type { Platform } from '../../dashboard/server/platforms/platform.ts';
import type { EdgeFault } from '../../dashboard/server/test-load.ts';
import type { OperatorView } from '../../operator/view.ts';
import { memberTls } from '../../platform/kubernetes/access/member-tls.ts';
import type { Pod } from '../../platform/kubernetes/objects.ts';
import { Cuts } from '../../platform/kubernetes/partitions.ts';
import { shardsIn } from '../../platform/kubernetes/shard-count.ts';
import {
  findStack,
  InstalledStack,
  type Access,
} from '../../platform/kubernetes/status/installed-stack.ts';
import { PolledProbes } from '../../platform/kubernetes/status/polled-probes.ts';
import type { SqlSession } from '../harness/sql.ts';
import { openSession } from '../queries.ts';
import type { Fault, DrillContext } from '../scenario.ts';
import { untilHealthy, type StackUnderTest } from '../stack/under-test.ts';
import { refusalOfShards, type SharedContext, type Stages } from '../stages.ts';
import type { Commands } from './commands.ts';
import { problemsOfCluster } from './health.ts';
import { Kubectl } from './kubectl.ts';

export interface ClusterOptions {
  readonly namespace: string;
  /** The URL of each nginx instance, ordered by node name. */
  readonly urls: readonly string[];
  readonly commands: Commands;
}

/** The context in which a fault runs on Kubernetes. */
export interface ClusterStage extends DrillContext {
  readonly stack: Cluster;
}

export type ClusterFault = Fault<ClusterStage>;

/** Runs all drills against the existing installation, which is not removed afterward. */
export function clusterStages(
  options: ClusterOptions,
  common: SharedContext,
): Stages<ClusterStage> {
  let found: Cluster | undefined;
  return {
    stageFor: async ({ name, hasFleet }) => {
      found ??= await Cluster.find(options, common.signal);
      if (!found.hasApi && hasFleet !== true) throw needsApi(`The drill ${name}`);
      const shards = shardsIn(await found.pods(common.signal));
      if (shards > 1)
        throw refusalOfShards(shards, 'Use --namespace of an installation with one shard.');
      return { ...common, own: null, stack: found };
    },
    end: () => Promise.resolve(found?.close()),
  };
}

const HEALTH_EVERY_MS = 500;

/** Gives a drill access to an installation on Kubernetes. */
export class Cluster extends InstalledStack implements StackUnderTest {
  readonly urls: readonly string[];
  readonly memberNames: readonly string[] = podNames('mysql');
  readonly commands: Commands;
  /** For the faults that are kubectl commands, such as `drain`. */
  readonly kubectl = new Kubectl(this.kube.namespace, this.kube.api);
  /** False in a database-only installation. */
  hasApi = true;
  #tls: TlsPeer | undefined;

  private constructor({ urls, commands }: ClusterOptions, access: Access) {
    super(access);
    this.urls = urls;
    this.commands = commands;
  }

  /**
   * Connects to the installation. The caller must close the result.
   * @throws Problem if no stack is installed in the namespace
   */
  static async find(options: ClusterOptions, signal: AbortSignal): Promise<Cluster> {
    const kube = new Kube(options.namespace);
    const cluster = new Cluster(options, await findStack(kube, signal));
    cluster.hasApi = Boolean(await kube.find('deployments', WORKLOADS.web, { signal }));
    cluster.#tls = await memberTls(kube);
    return cluster;
  }

  /** The addresses that lead to the nginx of a node. */
  addressesOf(node: string | undefined): ReadonlySet<string> {
    const url = this.urls[this.edgeNodes.indexOf(node ?? '')];
    return new Set(url === undefined ? [] : [url]);
  }

  hasNginx(node: string): boolean {
    return this.edgeNodes.includes(node);
  }

  async operator(signal: AbortSignal): Promise<OperatorView | null> {
    return (await this.leader(signal))?.status ?? null;
  }

  platformFor(edgeBroken: (fault: EdgeFault) => void): Platform {
    const addressOf = (_part: string, { spec }: Pod): string =>
      [...this.addressesOf(spec.nodeName)].join('');
    // Scripts in the pods would compete with the failover that the drill measures.
    const polled = new PolledProbes();
    polled.add(this);
    const { operator, backup } = polled;
    return new OnKubernetes({
      stack: this,
      probes: { operator, backup, script: () => Promise.resolve('') },
      cuts: new Cuts(this.kube),
      faults: [],
      hint: '',
      addressOf,
      edgeBroken,
    });
  }

  async sql(name: string, user: string = USERS.operator): Promise<SqlSession> {
    const port = await this.forwards.to({ metadata: { name } }, PORTS.mysql);
    return await openSession(port, this.password(user), user, this.#tls);
  }

  async waitForHealth(timeoutMs: number, signal: AbortSignal): Promise<void> {
    const poll = async (): Promise<readonly string[]> => {
      const [snapshot, operator] = await Promise.all([
        this.snapshot(signal),
        this.operator(signal),
      ]);
      return problemsOfCluster(snapshot, operator, this.memberNames, this.hasApi);
    };
    const silent = 'the Kubernetes API is not responding';
    await untilHealthy({ poll, silent, timeoutMs, everyMs: HEALTH_EVERY_MS }, signal);
  }
}
