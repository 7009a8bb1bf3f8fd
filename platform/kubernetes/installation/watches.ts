import { setTimeout as sleep } from 'node:timers/promises';
import { Changes } from '../../../common/async/changes.ts';
import { Api, hasStatus, type Call, type Meta } from '../../../common/kubernetes-client/api.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';

/*
 * Lets the loops of the maintenance pod sleep at rest. Each Secret, ConfigMap and workload that they
 * have read is watched from then on, and a change wakes them. Nothing is cached, so no decision
 * rests on a watch. Pods and Leases are not watched, because a switchover changes them.
 */

const WATCHED =
  /^(.+\/namespaces\/[^/]+\/(?:secrets|configmaps|deployments|statefulsets))\/([^/?]+)$/;
/** The server ends each watch after this time. One that lasts longer has a dead connection. */
const WATCH_S = 25;
const DEAD_MS = 30_000;
/** After a watch has failed, the loops are woken at this interval until it is retried. */
const POLL_MS = 500;
const RETRY_MS = 15_000;

/** A loop at rest runs this often even without a change. */
export const RESYNC_MS = 120_000;

interface Watched {
  readonly metadata: Meta;
  readonly status?: { readonly currentRevision?: string; readonly updateRevision?: string };
}

type WatchEvent =
  | { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'; readonly object: Watched }
  | { readonly type: 'ERROR'; readonly object: { readonly message?: string } };

const MISSING = '';

/** Omits the readiness in a workload's status, so that the deletion of a pod wakes no loop. */
function versionOf({ metadata, status }: Watched): string {
  if (status === undefined) return metadata.resourceVersion;
  const { uid, generation, annotations } = metadata;
  const { currentRevision, updateRevision } = status;
  return JSON.stringify([uid, generation, annotations, currentRevision, updateRevision]);
}

/** A client that reports the objects that it reads. It works only while `inner` does. */
class ReportingApi extends Api {
  readonly #inner: Api;
  readonly #onRead: (path: string, version: string) => void;

  constructor(inner: Api, onRead: (path: string, version: string) => void) {
    super(inner.config);
    this.#inner = inner;
    this.#onRead = onRead;
  }

  override credentials(signal: AbortSignal): ReturnType<Api['credentials']> {
    return this.#inner.credentials(signal);
  }

  override async call<T>(call: Call): Promise<T> {
    if (call.verb !== 'get' || !WATCHED.test(call.path)) return await super.call(call);
    try {
      const object = await super.call<T & Watched>(call);
      this.#onRead(call.path, versionOf(object));
      return object;
    } catch (error) {
      if (hasStatus(error, 404)) this.#onRead(call.path, MISSING);
      throw error;
    }
  }
}

/** Watches the objects that its clients have read, until the signal aborts. */
export class Watches {
  readonly changes = new Changes();
  readonly #api: Api;
  readonly #log: (text: string) => void;
  readonly #signal: AbortSignal;
  /** The last known version of each object, by its path. */
  readonly #versions = new Map<string, string>();
  readonly #failing = new Set<string>();

  constructor(api: Api, log: (text: string) => void, signal: AbortSignal) {
    this.#api = api;
    this.#log = log;
    this.#signal = signal;
  }

  /** Returns a client like `kube`, whose reads start watches. */
  readsOf(kube: Kube): Kube {
    const api = new ReportingApi(kube.api, (path, version) => {
      if (this.#versions.has(path)) return;
      this.#versions.set(path, version);
      void this.#keepWatching(path);
    });
    return new Kube(kube.namespace, api);
  }

  async #keepWatching(path: string): Promise<void> {
    const signal = this.#signal;
    while (!signal.aborted) {
      try {
        await this.#watch(path);
        this.#failing.delete(path);
      } catch (error) {
        // Polling also works if the Role or a proxy does not allow watches.
        if (this.#failing.size === 0 && !signal.aborted)
          this.#log(`Polling until a watch succeeds. ${(error as Error).message}`);
        this.#failing.add(path);
        for (let ms = 0; ms < RETRY_MS && !signal.aborted; ms += POLL_MS) {
          this.changes.notify();
          await sleep(POLL_MS, undefined, { signal }).catch(() => undefined);
        }
      }
    }
  }

  /**
   * Runs one watch request. With resourceVersion 0, it begins with the object in the API server's
   * cache. Without it, the request fails if etcd does not tell that cache that it is current.
   */
  async #watch(path: string): Promise<void> {
    const [, collection, name] = WATCHED.exec(path) ?? [];
    const query = `watch=true&resourceVersion=0&timeoutSeconds=${WATCH_S}&fieldSelector=metadata.name%3D${name}`;
    const startedAt = performance.now();
    const dead = new AbortController();
    using _timer = setTimeout(() => dead.abort(new Error('the connection is dead')), DEAD_MS);
    const signal = AbortSignal.any([this.#signal, dead.signal]);
    let version = MISSING;
    for await (const event of this.#api.watch<WatchEvent>(`${collection}?${query}`, signal)) {
      if (event.type === 'ERROR') throw new Error(`Watching ${path}: ${event.object.message}`);
      version = event.type === 'DELETED' ? MISSING : versionOf(event.object);
      this.#note(path, version);
    }
    // An object that was deleted between two watches has no event.
    this.#note(path, version);
    if (performance.now() - startedAt < POLL_MS)
      throw new Error(`The watch of ${path} was closed.`);
  }

  #note(path: string, version: string): void {
    if (version === this.#versions.get(path)) return;
    this.#versions.set(path, version);
    this.changes.notify();
  }
}
