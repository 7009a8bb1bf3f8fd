import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { labelSelector, LEASE, TLS_FILES } from '../../common/deployment/kubernetes.ts';
import { Api, defaultKubeConfig, pathsOf, type Paths } from '../../common/kubernetes-client/api.ts';
import { USERS } from '../../common/names.ts';
import { fetchJsonFrom } from '../../common/system/http.ts';
import type { KubernetesConfig } from '../config.ts';
import type { Source } from '../expiry/sources.ts';
import type { HistoryAccess } from '../history/history.ts';
import type { OperatorEvent } from '../journal.ts';
import { CLOCK as clock, type Host, type Operator } from '../operator.ts';
import { NO_NOTICE, type MemberNotice, type Platform } from '../ports.ts';
import { syncProxiesAt } from '../sync-proxies.ts';
import type { OperatorView } from '../view.ts';
import { admitPods, UpgradeRefused } from './admission.ts';
import { EventQueue, sendEvent, type Subject } from './events/events.ts';
import { historyConfigMap } from './events/history-store.ts';
import { LayerEvents } from './events/layer-events.ts';
import { gatewaysOf } from './gateways.ts';
import { LeaseRenewer } from './lease/lease-renewer.ts';
import { LEASE_MS } from './lease/lease.ts';
import { Pods } from './pods.ts';
import { readRevision } from './reconciler.ts';
import { Publisher } from './routing/publisher.ts';
import { estimateRunnableThreads } from './runnable-threads.ts';
import { CertificateReconciler } from './secrets/certificate.ts';
import { ownSecrets } from './secrets/ownership.ts';
import { ensureSecret, type Passwords } from './secrets/secret.ts';
import { watchedCertificates } from './secrets/watched-certificates.ts';
import { State } from './state.ts';
import { PodWatch } from './watch.ts';
import { Deletions } from './workloads/deletions.ts';

/** Delay between attempts to read the passwords, ms. */
const AGAIN_MS = 250;
/** The same delay after a refused upgrade, which lasts until an administrator acts, ms. */
const REFUSED_MS = 5000;
/** The cached pods are considered stale after this long without data from the API server, ms. */
const STALE_MS = 15_000;
/** Each write of the history replaces the whole ConfigMap, so ordinary events wait this long, ms. */
const HISTORY_INTERVAL_MS = 5000;

/** The credentials and TLS settings that are read from Kubernetes at startup. */
interface Found {
  readonly passwords: Passwords;
  readonly ca: string;
}

interface Dependencies extends Found {
  readonly log: Logger;
  readonly api: Api;
  readonly namespace: string;
  readonly paths: Paths;
  readonly state: State;
  readonly certificates: CertificateReconciler;
}

/**
 * Creates the Kubernetes adapter, retrying until the passwords are available. On a new
 * installation, generates the passwords and stores them in the Secret. If the API server is
 * unavailable, reads the passwords from environment variables.
 * @param api a Kubernetes client for tests. By default, the client is built from the pod's service
 * account or the kubeconfig.
 */
export async function openKubernetes(
  config: KubernetesConfig,
  log: Logger,
  api = new Api(defaultKubeConfig()),
): Promise<Host> {
  const { namespace, certificatesBy } = config;
  const paths = pathsOf(namespace);
  const state = new State(api, paths, config.site);
  const certificates = new CertificateReconciler(api, { paths, namespace, mysql: certificatesBy });
  const dependencies = { log, api, namespace, paths, state, certificates };
  const host = new KubernetesHost(config, {
    ...dependencies,
    ...(await readAll(config, dependencies)),
  });
  await host.preload();
  return host;
}

class KubernetesHost implements Host {
  readonly platform: Platform;
  readonly passwords: Host['passwords'];
  readonly ca: string;
  readonly history: HistoryAccess;
  readonly certificates: readonly Source[];
  readonly #config: KubernetesConfig;
  readonly #parts: Dependencies;
  readonly #pods = new Pods();
  readonly #deletions = new Deletions();
  readonly #watch: PodWatch;
  readonly #events: EventQueue;
  readonly lease: LeaseRenewer;
  /** The operator's own pod. */
  readonly #pod: Subject;
  #operator: Operator | undefined;
  #publisher: Publisher | undefined;
  #layerEvents: LayerEvents | undefined;

  constructor(config: KubernetesConfig, dependencies: Dependencies) {
    const { members, syncProxies, podName, podUid } = config;
    const { log, api, paths, state, passwords } = dependencies;
    const pods = this.#pods;
    this.#pod = { name: podName, uid: podUid };
    this.#config = config;
    this.#parts = dependencies;
    this.history = {
      update: historyConfigMap(api, paths),
      intervalMs: HISTORY_INTERVAL_MS,
      gateways: gatewaysOf(config, pods),
      isRecording: () => this.#leads,
    };
    this.ca = dependencies.ca;
    this.certificates = watchedCertificates(this.history.gateways, this.ca);
    this.passwords = {
      operator: passwords[USERS.operator] ?? '',
      replication: passwords[USERS.replication] ?? '',
    };
    this.#watch = new PodWatch({
      api,
      path: paths.pods(),
      labelSelector: labelSelector(),
      pods,
      clock,
      changed: () => {
        if (!this.lease.isRelieved || this.#acts) this.#operator?.loop.nudge();
        this.#publisher?.nudge();
        this.#layerEvents?.update();
      },
      trouble: onceEach(log, 'the API server is reachable again'),
    });
    const isBusy = (): boolean => this.#operator?.loop.isChanging === true;
    this.#events = new EventQueue({ api, path: paths.events(), clock, isBusy });
    this.lease = new LeaseRenewer({
      api,
      path: paths.leases(),
      name: LEASE,
      me: `${podName}_${podUid}`,
      clock,
      acts: () => this.#acts,
      isActive: (holder) => this.#isActive(holder),
      needed: () => this.#operator?.loop.nudge(),
    });
    this.platform = {
      members,
      hasBackups: config.backups === 'on',
      syncProxies: syncProxiesAt(members, syncProxies),
      sites: {
        read: () => state.site,
        record: (site) => state.recordSite(site),
        ca: this.ca,
        caFile: TLS_FILES.ca,
      },
      notice: (member) => this.#notice(member),
      initialized: () => state.initialized,
      markInitialized: () => state.markInitialized(),
      paused: () => this.lease.paused,
      recordPause: (paused) => this.lease.recordPause(paused),
      mayTakeLocks: () => this.lease.mayTakeLocks(),
      yields: () => this.lease.isRelieved,
      isRelieved: () => this.lease.isRelieved,
      runnableThreads: (member) =>
        estimateRunnableThreads(member, pods.get(member.address.name)?.status?.podIP),
    };
  }

  /**
   * Loads what the operator needs for its first decision: whether it is paused, and the StatefulSet
   * revision of each pod. Never rejects.
   */
  async preload(): Promise<void> {
    const { api, paths } = this.#parts;
    const reads = [this.lease.poll(), this.#watch.list(), readRevision(api, paths, this.#pods)];
    await Promise.allSettled(reads);
  }

  /** Asks the operator with this holder identity whether it is active. */
  async #isActive(holder: string): Promise<boolean> {
    const pod = this.#pods
      .all('operator')
      .find(({ metadata }) => holder.endsWith(`_${metadata.uid}`));
    const host = pod?.status?.podIP;
    if (host === undefined) return false;
    const view = await fetchJsonFrom(
      { host, port: this.#config.port },
      '/status',
      LEASE_MS.duration,
    );
    return (view as OperatorView).acting;
  }

  get #acts(): boolean {
    return this.#operator?.context.locks.leads === true;
  }

  get #leads(): boolean {
    return this.lease.held || this.#acts;
  }

  #notice(member: string): MemberNotice {
    if (this.#watch.silentMs > STALE_MS) return NO_NOTICE;
    const notice = this.#pods.notice(member);
    const lingers = this.#deletions.mayLinger(this.#pods.get(member), clock.now());
    return lingers ? { ...notice, leaving: false } : notice;
  }

  /**
   * Writes a Kubernetes Event. A standby operator writes no Events, because they would duplicate
   * the active operator's.
   */
  report(event: OperatorEvent): void {
    if (!this.#leads) return;
    this.#events.add(event, this.#pods.get(event.member ?? '')?.metadata ?? this.#pod);
  }

  status(): Pick<OperatorView, 'impairedPods'> {
    return { impairedPods: this.#publisher?.impairedPods ?? [] };
  }

  attend(operator: Operator): void {
    this.#operator = operator;
    this.#publisher = new Publisher({
      ...this.#parts,
      pods: this.#pods,
      lease: this.lease,
      operator,
      clock,
      trouble: onceEach(this.#parts.log, 'pod labels and annotations can be updated again'),
    });
    const recorder = operator.history?.recorder;
    const sources = { ...this.#parts, pods: this.#pods, leads: () => this.#leads };
    this.#layerEvents = recorder && new LayerEvents(this.#config, { ...sources, recorder });
    this.#watch.start();
    this.lease.start();
    this.#publisher.start();
  }

  async close(): Promise<void> {
    this.#watch.stop();
    this.#publisher?.stop();
    this.#layerEvents?.stop();
    await Promise.all([this.lease.release(), this.#events.flush()]);
    this.#parts.api.close();
  }
}

/**
 * Returns a function that logs each new problem once, and logs the message `end` when the problem
 * is resolved.
 */
function onceEach(log: Logger, end: string): (problem: string | undefined) => void {
  let last: string | undefined;
  return (problem) => {
    if (problem !== undefined && problem !== last) log.warn(problem);
    if (problem === undefined && last !== undefined) log.info(`Kubernetes: ${end}`);
    last = problem;
  };
}

async function readAll(
  config: KubernetesConfig,
  { log, api, paths, state, certificates }: Omit<Dependencies, keyof Found>,
): Promise<Found> {
  const { operatorPassword, replicationPassword, ca, admitted, certificatesBy } = config;
  const known: Passwords = {
    [USERS.operator]: operatorPassword,
    [USERS.replication]: replicationPassword,
  };
  const say = onceEach(log, 'the Secrets can be read');
  let isRefused = false;
  for (;;) {
    try {
      await admitPods({ api, paths, state });
      const { passwords, filled } = await ensureSecret({
        api,
        path: paths.secrets(),
        known,
        hasData: () => state.load(),
      });
      if (filled) log.info('new passwords were generated and stored in the Secret');
      await state.load();
      const { ca: own } = await certificates.keep();
      await ownSecrets(api, paths);
      return { passwords, ca: certificatesBy === 'operator' ? own : ca };
    } catch (error) {
      const { message: text } = error as Error;
      say(text);
      if (error instanceof UpgradeRefused && !isRefused) {
        isRefused = true;
        const at = new Date().toISOString();
        const event = { at, code: 'UPGRADE_REFUSED', text, isWarning: true } as const;
        await sendEvent(api, paths.events(), event, { name: config.podName, uid: config.podUid });
      }
      // Fall back to the passwords in the environment variables, but only if the environment also
      // has the CA certificate and the admission. An operator that started without the CA
      // certificate would never use TLS.
      if (!isRefused && ![operatorPassword, replicationPassword, ca, admitted].includes(''))
        return { passwords: known, ca };
      await sleep(isRefused ? REFUSED_MS : AGAIN_MS);
    }
  }
}
