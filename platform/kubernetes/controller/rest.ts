import { posix } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { resourcePath } from '../../../common/deployment/custom-resource.ts';
import type { Api } from '../../../common/kubernetes-client/api.ts';
import type { Live } from './live.ts';
import type { Resource } from './resource.ts';
import type { ValidSpec } from './spec.ts';
import { untilChanged, type Collection } from './watch.ts';

/** The delay after a change. It batches changes, and leaves the CPU to a failover in progress. */
const SETTLE_MS = 2000;

/** The result of a pass that found the spec rolled out. */
export interface Settled {
  readonly live: Live;
  readonly outcome: ValidSpec;
}

/** What a pass depends on. The status, which the controller writes itself, is not part of it. */
const inputsOf = ({ metadata }: Resource): unknown => [
  metadata.uid,
  metadata.generation,
  metadata.annotations,
];

const differ = (one: Resource, other: Resource): boolean =>
  !isDeepStrictEqual(inputsOf(one), inputsOf(other));

const collectionOf = (resource: Resource): Collection => ({
  path: posix.dirname(resourcePath(resource.metadata.namespace)),
  query: {},
  // Unlike the version of a list, that of an object may be too old to watch from. Without one, the
  // watch begins with the current object.
  resourceVersion: '',
  matters: (seen: Resource) => differ(resource, seen),
});

/** Keeps the result of a pass for as long as watches show that its objects are unchanged. */
export class Rest {
  readonly #api: Pick<Api, 'watch'>;
  readonly #log: (text: string) => void;
  #current: { resource: Resource; settled: Settled; ended: AbortController } | undefined;
  #changed = new AbortController();
  #lastFailure = '';

  constructor(api: Pick<Api, 'watch'>, log: (text: string) => void) {
    this.#api = api;
    this.#log = log;
  }

  begin(resource: Resource, settled: Settled, signal: AbortSignal): void {
    this.end();
    const ended = new AbortController();
    this.#current = { resource, settled, ended };
    const collections = [collectionOf(resource), ...settled.live.collections];
    void untilChanged(this.#api, collections, AbortSignal.any([signal, ended.signal])).then(
      () => {
        if (ended.signal.aborted) return;
        this.end();
        this.#changed.abort();
      },
      // The wait is not cut short, so a watch that always fails amounts to polling.
      ({ message }: Error) => {
        if (!ended.signal.aborted) this.end();
        if (message !== this.#lastFailure) this.#log(`Polling instead of watching: ${message}`);
        this.#lastFailure = message;
      },
    );
  }

  end(): void {
    this.#current?.ended.abort();
    this.#current = undefined;
  }

  /** @returns undefined unless the last result still holds for this resource */
  settledFor(resource: Resource): Settled | undefined {
    if (this.#current && differ(this.#current.resource, resource)) this.end();
    return this.#current?.settled;
  }

  /** Waits for the given time, or until shortly after a change. Never rejects. */
  async wait(pauseMs: number, signal: AbortSignal): Promise<void> {
    const changed = this.#changed.signal;
    const either = AbortSignal.any([signal, changed]);
    await sleep(pauseMs, undefined, { signal: either }).catch(() => undefined);
    if (!changed.aborted) return;
    this.#changed = new AbortController();
    await sleep(SETTLE_MS, undefined, { signal }).catch(() => undefined);
  }
}
