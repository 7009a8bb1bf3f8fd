import { ApiError, type Api, type List, type Pod } from '../../common/kubernetes-client/api.ts';
import type { Clock } from '../ports.ts';
import type { ChangeType, Pods } from './pods.ts';

/** If nothing comes for so long, the watch is begun anew, ms: its connection may be dead. */
const IDLE_MS = 10_000;
/**
 * The server ends a watch after so long, s. Two seconds before it sends a bookmark, from
 * which the next watch goes on.
 */
const SERVER_ENDS_S = 9;
/** Pause after a failure, ms. */
const AGAIN_MS = 250;
const GONE = 410;

/** What {@link PodWatch} needs. */
export interface PodWatchOptions {
  readonly api: Api;
  /** Path of the resource. */
  readonly path: string;
  readonly labelSelector: string;
  readonly pods: Pods;
  readonly clock: Clock;
  /** resourceVersion to begin from; without it a list comes first. */
  readonly from?: string;
  /** Called after each change. */
  readonly changed: () => void;
  /** Called with what does not work, and with undefined when it works again. */
  readonly trouble: (text: string | undefined) => void;
}

/**
 * Lists the pods once, and then watches them for ever. The package's informer is not used, since
 * it stops on most errors, and may miss half a minute. A new list is needed only when the server
 * has forgotten what happened since (410).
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

  /** Since the server last sent anything, ms; Infinity when it never did. */
  get silentMs(): number {
    return this.#heardAt === undefined ? Infinity : this.#options.clock.now() - this.#heardAt;
  }

  /** Begins. */
  start(): void {
    void this.#run();
  }

  /** Ends for good. */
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

  /** Watches until the server ends it, or sends nothing for too long. */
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
      // The server ended it in order, so it lives.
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
