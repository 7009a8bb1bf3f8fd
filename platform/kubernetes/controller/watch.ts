import { setMaxListeners } from 'node:events';
import type { Api } from '../../../common/kubernetes-client/api.ts';

/** Bounds how long a connection that has died silently can hide a change. */
const RESYNC_MS = 300_000;

/** A list that has been read, and its version at that time. */
export interface Collection {
  readonly path: string;
  /** The selectors of the list. */
  readonly query: Readonly<Record<string, string>>;
  readonly resourceVersion: string;
  /** Whether an added or modified object matters. By default, each one does. */
  readonly matters?: (object: never) => boolean;
}

/**
 * Resolves when one of the collections may differ from what was read: at its first change, when a
 * watch ends, or when the signal aborts. It keeps no objects, so every decision rests on a list.
 * @throws ApiError if a watch is refused, or its connection breaks
 */
export async function untilChanged(
  api: Pick<Api, 'watch'>,
  collections: readonly Collection[],
  signal: AbortSignal,
): Promise<void> {
  const done = new AbortController();
  const resync = setTimeout(() => done.abort(), RESYNC_MS);
  const over = AbortSignal.any([signal, done.signal]);
  setMaxListeners(0, over);
  const watch = async ({ path, query, resourceVersion, matters }: Collection): Promise<void> => {
    const search = new URLSearchParams({ ...query, watch: 'true', resourceVersion }).toString();
    for await (const event of api.watch<{ type: string; object: never }>(`${path}?${search}`, over))
      if (!['ADDED', 'MODIFIED'].includes(event.type) || (matters?.(event.object) ?? true)) return;
  };
  try {
    await Promise.race(collections.map(watch));
  } catch (error) {
    if (!over.aborted) throw error;
  } finally {
    clearTimeout(resync);
    done.abort();
  }
}
