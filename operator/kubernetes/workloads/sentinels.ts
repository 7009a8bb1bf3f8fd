import { Redis } from 'ioredis';
import type { Logger } from 'pino';
import {
  CERTIFICATE_SECRET,
  PORTS,
  SECRET,
  STATE_KEYS,
  generationsOf,
  podNames,
  redisEndpoints,
  serviceHost,
} from '../../../common/deployment/kubernetes.ts';
import type { Api, Paths } from '../../../common/kubernetes-client/api.ts';
import { reconcileSentinels } from '../../../common/servers/redis/sentinel-group.ts';
import type { LeaseRenewer } from '../lease/lease-renewer.ts';
import type { Pods } from '../pods.ts';
import { readSecret } from '../secrets/secret.ts';
import type { Entries, State } from '../state.ts';
import { replicasOf, type RedisSets, type Scalable } from './counts.ts';

const REPLY_MS = 2000;

interface Dependencies {
  readonly api: Api;
  readonly paths: Paths;
  readonly namespace: string;
  readonly pods: Pods;
  readonly state: State;
  readonly lease: LeaseRenewer;
  readonly log: Logger;
}

/** Whether a StatefulSet has exactly the desired number of pods, all ready and up to date. */
function isSettled(set: Scalable): boolean {
  const { observedGeneration, replicas, readyReplicas, updatedReplicas } = set.status ?? {};
  return (
    observedGeneration === set.metadata.generation &&
    [replicas, readyReplicas, updatedReplicas].every((count) => count === replicasOf(set))
  );
}

/**
 * Updates the Sentinels' quorum and peers after scaling, and after a pod was replaced. The update
 * runs in the background, because it takes up to 10 s for each Sentinel.
 */
export class SentinelReconciler {
  readonly #parts: Dependencies;
  /**
   * The latest reconciliation. `key` identifies the StatefulSet generations and pods that it
   * covers.
   */
  #run: { readonly key: string; readonly stop: AbortController; isDone: boolean } | undefined;

  constructor(dependencies: Dependencies) {
    this.#parts = dependencies;
  }

  /** Starts a reconciliation if one is due, and cancels a running one if the pods have changed. */
  follow(sets: RedisSets, recorded: Entries): void {
    const { pods, state, log } = this.#parts;
    const both = [sets.redis, sets.sentinel];
    const generations = generationsOf(both);
    const uids = pods.all('sentinel').map(({ metadata }) => metadata.uid);
    const key = [generations, ...uids.toSorted()].join(' ');
    const isRecorded = recorded[STATE_KEYS.reconciled] === generations;
    if (this.#run?.key === key && (!this.#run.isDone || isRecorded)) return;
    this.#run?.stop.abort();
    this.#run = undefined;
    // Wait until scaling has finished, because a Sentinel would rediscover a removed peer that
    // still runs.
    if (replicasOf(sets.sentinel) === 0 || !both.every(isSettled)) return;
    const run = { key, stop: new AbortController(), isDone: false };
    this.#run = run;
    this.#reconcile(sets, run.stop)
      .then(async () => {
        await state.write({ [STATE_KEYS.reconciled]: generations });
        run.isDone = true;
      })
      .catch((error: unknown) => {
        if (!run.stop.signal.aborted) log.warn((error as Error).message);
        // Forget the failed run, so that the next reconciliation round retries it.
        if (this.#run === run) this.#run = undefined;
      });
  }

  async #reconcile(sets: RedisSets, stop: AbortController): Promise<void> {
    const { api, paths, namespace, pods, lease, log } = this.#parts;
    const login = await readSentinelLogin(api, paths);
    await reconcileSentinels({
      sentinels: podNames('sentinel', replicasOf(sets.sentinel)),
      servers: redisEndpoints(namespace, 'redis', replicasOf(sets.redis)),
      ask: async (name, command) => {
        if (!lease.held) stop.abort();
        stop.signal.throwIfAborted();
        return await askSentinel({ pods, namespace, name }, login, command);
      },
      report: (step) => log.info(step),
      signal: stop.signal,
    });
  }
}

export interface SentinelLogin {
  readonly password: string;
  readonly ca: string;
}

/** @throws ApiError */
export async function readSentinelLogin(api: Api, paths: Paths): Promise<SentinelLogin> {
  const [passwords, certificates] = await Promise.all(
    [SECRET.name, CERTIFICATE_SECRET.name].map((name) => readSecret(api, paths.secrets(name))),
  );
  return {
    password: passwords?.values[SECRET.redis] ?? '',
    ca: certificates?.values[CERTIFICATE_SECRET.ca] ?? '',
  };
}

/** Sends one command to a Sentinel's pod, on a connection of its own. */
export async function askSentinel(
  {
    pods,
    namespace,
    name: pod,
  }: Pick<Dependencies, 'pods' | 'namespace'> & { readonly name: string },
  { password, ca }: SentinelLogin,
  command: string,
): Promise<readonly string[]> {
  // Connect by IP address, because a DNS lookup would compete for threads with the lookups of the
  // MySQL members.
  const host = pods.get(pod)?.status?.podIP;
  if (host === undefined) throw new Error(`${pod} has no IP address`);
  const sentinel = new Redis({
    host,
    password,
    tls: { ca, servername: serviceHost(pod, namespace) },
    port: PORTS.sentinel,
    lazyConnect: true,
    enableReadyCheck: false,
    retryStrategy: () => null,
    connectTimeout: REPLY_MS,
    commandTimeout: REPLY_MS,
  });
  // Capture the underlying error: connect() only reports that the connection was closed.
  let cause: unknown;
  sentinel.on('error', (error) => (cause ??= error));
  try {
    await sentinel.connect();
    const [name = '', ...args] = command.split(' ');
    return [await sentinel.call(name, ...args)].flat().map(String);
  } catch (error) {
    throw cause ?? error;
  } finally {
    sentinel.disconnect();
  }
}
