import { ApiError, type Api, type List, type Pod } from '../../common/kubernetes-client/api.ts';
import type { Clock } from '../ports.ts';
import type { ChangeType, Pods } from './pods.ts';

/** The watch is restarted after this long without data, because its connection may be dead, ms. */
const IDLE_MS = 10_000;
/**
 * The server-side timeout of a watch, in seconds. Two seconds before it expires, the server sends a
 * bookmark from which the next watch resumes.
 */
const SERVER_ENDS_S = 9;
/** Pause after a failure, ms. */
const AGAIN_MS = 250;
const GONE = 410;

/** Options for {@link PodWatch}. */
export interface PodWatchOptions {
  readonly api: Api;
  /** The API path of the namespace's pods. */
  readonly path: string;
  readonly labelSelector: string;
  readonly pods: Pods;
  readonly clock: Clock;
  /** The resourceVersion to watch from. If it is omitted, the pods are listed first. */
  readonly from?: string;
  /** Called after each change. */
  readonly changed: () => void;
  /** Called with the error message after a failure, and with undefined after a recovery. */
  readonly trouble: (text: string | undefined) => void;
}

/**
 * Lists the pods once, and then watches them until stopped. The client library's informer is not
 * used, since it stops on most errors and can miss events for 30 s. The pods are listed again only
 * when the resourceVersion has expired (410 Gone).
 */
export class PodWatch {
  readonly #options: PodWatchOptions;
  readonly #stopping = new AbortController();
  #version: string | undefined;
  #heardAt: number | undefined;

  constructor(options: PodWatchOptions) {
    this.#options = options;
    this.#version = options.from;
  }

  /** Time since the API server last sent data, ms; Infinity if it never has. */
  get silentMs(): number {
    return this.#heardAt === undefined ? Infinity : this.#options.clock.now() - this.#heardAt;
  }

  start(): void {
    void this.#run();
  }

  /** Stops the watch permanently. */
  stop(): void {
    this.#stopping.abort();
  }

  async #run(): Promise<void> {
    const { clock, trouble } = this.#options;
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      try {
        this.#version ??= await this.list();
        await this.#watch(this.#version);
        trouble(undefined);
      } catch (error) {
        if (error instanceof ApiError && error.status === GONE) this.#version = undefined;
        else if (!signal.aborted) trouble((error as Error).message);
        await clock.sleep(AGAIN_MS, signal).catch(() => undefined);
      }
    }
  }

  /** Reads all pods once. @returns the resourceVersion of the list */
  async list(): Promise<string> {
    const { api, path, labelSelector, pods, changed, clock } = this.#options;
    const list = await api.call<List<Pod>>({
      verb: 'get',
      path: `${path}?labelSelector=${encodeURIComponent(labelSelector)}`,
    });
    this.#heardAt = clock.now();
    pods.replace(list.items);
    changed();
    return list.metadata.resourceVersion;
  }

  /** Runs one watch request, until the server closes it or sends nothing for too long. */
  async #watch(version: string): Promise<void> {
    const { api, path, labelSelector, clock } = this.#options;
    const query = new URLSearchParams({
      watch: 'true',
      allowWatchBookmarks: 'true',
      labelSelector,
      resourceVersion: version,
      timeoutSeconds: String(SERVER_ENDS_S),
    });
    const silence = new AbortController();
    const giveUp = (): void =>
      silence.abort(
        new Error(`no data received for ${IDLE_MS / 1000} s, so the watch is restarted`),
      );
    const signal = AbortSignal.any([this.#stopping.signal, silence.signal]);
    let cancel = clock.after(IDLE_MS, giveUp);
    try {
      for await (const event of api.watch<WatchEvent>(`${path}?${String(query)}`, signal)) {
        this.#heardAt = clock.now();
        cancel();
        cancel = clock.after(IDLE_MS, giveUp);
        this.#hear(event);
      }
      // The server closed the watch normally, which shows that it is alive.
      this.#heardAt = clock.now();
    } finally {
      cancel();
    }
  }

  #hear({ type, object }: WatchEvent): void {
    if (type === 'ERROR') {
      throw new ApiError(
        `watching pods: ${object.message ?? 'the API server closed the watch'}`,
        object.code ?? 0,
      );
    }
    this.#version = object.metadata.resourceVersion;
    if (type === 'BOOKMARK') return;
    this.#options.pods.apply(type, object);
    this.#options.changed();
  }
}

type WatchEvent =
  | { readonly type: ChangeType | 'BOOKMARK'; readonly object: Pod }
  | {
      readonly type: 'ERROR';
      readonly object: { readonly code?: number; readonly message?: string };
    };
