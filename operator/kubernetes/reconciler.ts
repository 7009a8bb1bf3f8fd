import type { V1StatefulSet } from '@kubernetes/client-node';
import type { Logger } from 'pino';
import { WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { type Api, type Paths, type Pod } from '../../common/kubernetes-client/api.ts';
import type { Operator } from '../operator.ts';
import type { Clock } from '../ports.ts';
import { admitPods } from './admission.ts';
import type { LeaseRenewer } from './lease/lease-renewer.ts';
import type { Pods } from './pods.ts';
import { publishRedis } from './routing/discovery.ts';
import { isReady } from './routing/prober.ts';
import type { CertificateReconciler } from './secrets/certificate.ts';
import { ownSecrets } from './secrets/ownership.ts';
import { ensureSecret, type Passwords } from './secrets/secret.ts';
import type { State } from './state.ts';
import { applyCounts } from './workloads/counts.ts';
import { hasLostNode, replacePod, whyNotReplace } from './workloads/replace.ts';
import { SentinelReconciler } from './workloads/sentinels.ts';
import { VolumeExpander } from './workloads/volumes.ts';

/** Interval between reconciliation rounds, ms. */
const ROUND_MS = 5000;
/**
 * The Secrets, the volume sizes and the "cluster is initialized" marker are checked once in this
 * many rounds.
 */
const SELDOM = 3;

/** The dependencies of {@link Reconciler}. */
export interface ReconcilerOptions {
  readonly api: Api;
  readonly paths: Paths;
  readonly pods: Pods;
  readonly namespace: string;
  readonly state: State;
  readonly lease: LeaseRenewer;
  readonly log: Logger;
  readonly operator: Operator;
  readonly passwords: Passwords;
  readonly certificates: CertificateReconciler;
  readonly clock: Clock;
  /**
   * Called after each reconciliation round with the round's last error message, or with undefined
   * if the round succeeded.
   */
  readonly trouble: (problem: string | undefined) => void;
}

/**
 * Reads the revision that the MySQL StatefulSet is rolling out, and stores it in
 * `pods.updateRevision`.
 * @throws ApiError
 */
export async function readRevision(api: Api, paths: Paths, pods: Pods): Promise<void> {
  const path = paths.statefulSets(WORKLOADS.mysql);
  const { status } = await api.call<V1StatefulSet>({ verb: 'get', path });
  pods.updateRevision = status?.updateRevision;
}

/**
 * Runs the periodic Kubernetes tasks: scales workloads, tracks the rollout revision, replaces lost
 * pods, expands volumes, and restores the Secrets and the "cluster is initialized" marker.
 */
export class Reconciler {
  readonly #options: ReconcilerOptions;
  readonly #sentinels: SentinelReconciler;
  readonly #volumes: VolumeExpander;
  #rounds = 0;
  #at = -Infinity;
  #working = false;

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    this.#sentinels = new SentinelReconciler(options);
    this.#volumes = new VolumeExpander(options, options.operator.context.journal);
  }

  /** Starts a round in the background if one is due. Safe to call often, and never throws. */
  round(): void {
    const { clock } = this.#options;
    if (this.#working || clock.now() - this.#at < ROUND_MS) return;
    this.#at = clock.now();
    this.#working = true;
    void this.#work().finally(() => (this.#working = false));
  }

  /** Does each task, even if an earlier one fails. */
  async #work(): Promise<void> {
    const { api, paths, pods, trouble } = this.#options;
    this.#rounds += 1;
    const replacements = pods
      .all()
      .filter(hasLostNode)
      .map((pod) => () => this.#replace(pod));
    const checks =
      this.#rounds % SELDOM === 1
        ? [
            () => this.#restore(),
            () => admitPods(this.#options),
            () => this.#renew(),
            () => ownSecrets(api, paths),
            () => this.#volumes.expand(),
          ]
        : [];
    const tasks = [
      () => this.#scale(),
      () => readRevision(api, paths, pods),
      ...replacements,
      ...checks,
    ];
    let problem: string | undefined;
    for (const task of tasks)
      await task().catch((error: unknown) => (problem = (error as Error).message));
    trouble(problem);
  }

  async #scale(): Promise<void> {
    const entries = await this.#options.state.read();
    const { redis, sentinel } = await applyCounts(this.#options, entries);
    if (redis === undefined || sentinel === undefined) return;
    await publishRedis(this.#options, { redis, sentinel }, entries);
    this.#sentinels.follow({ redis, sentinel }, entries);
  }

  /**
   * Restores the "cluster is initialized" marker (see state.ts) and the password Secret if they
   * were deleted.
   */
  async #restore(): Promise<void> {
    const { api, paths, state, passwords, operator } = this.#options;
    await state.load();
    await state.keepMark();
    const { filled } = await ensureSecret({
      api,
      path: paths.secrets(),
      known: passwords,
      hasData: () => state.load(),
    });
    if (filled) {
      operator.context.journal.warn(
        'SECRET_RESTORED',
        'The Secret with the passwords was missing, and has been recreated',
      );
    }
  }

  /** Renews the TLS certificates. The servers' pods reload them automatically. */
  async #renew(): Promise<void> {
    const { certificates, operator } = this.#options;
    if (!(await certificates.keep()).changed) return;
    operator.context.journal.note(
      'CERTIFICATES_ISSUED',
      'New TLS certificates were issued for the servers',
    );
  }

  /**
   * Replaces a pod and its volume, if that is safe. A MySQL pod is replaced only if other members
   * have its data. A Redis or Sentinel pod is replaced only if it is not ready. Its data needs no
   * check, since losing cached responses is harmless.
   */
  async #replace(pod: Pod): Promise<void> {
    const { api, paths, pods, operator } = this.#options;
    const { journal } = operator.context;
    const { name } = pod.metadata;
    const isMember = pods.all('mysql').includes(pod);
    const isCache = [...pods.all('redis'), ...pods.all('sentinel')].includes(pod);
    if (!isMember && (!isCache || isReady(pod))) return;
    const reason = isMember ? whyNotReplace(operator.loop.observe(), name) : undefined;
    if (reason !== undefined) {
      return journal.warn(
        'POD_REPLACEMENT_REFUSED',
        `Refused the request to replace ${name} and its volume: ${reason}`,
      );
    }
    await replacePod(api, paths, pod);
    journal.warn(
      'POD_REPLACED',
      `Replacing ${name} and its volume: an administrator declared their node permanently lost`,
    );
  }
}
