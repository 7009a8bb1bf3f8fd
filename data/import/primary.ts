import { setTimeout as sleep } from 'node:timers/promises';
import { NotRunningError, Problem } from '../../common/errors/problem.ts';
import { type Cluster, type ImportMember, type Root, rootOn } from './cluster.ts';
import { PrimaryLost } from './errors.ts';

/** How long an import waits for a primary that accepts writes. */
const PRIMARY_TIMEOUT_MS = 300_000;
const RETRY_MS = 1000;
const WATCH_MS = 3000;

export interface Following {
  readonly cluster: Cluster;
  /** Aborts the wait for a primary, and closes the task's connections. */
  readonly signal: AbortSignal;
  /** Called each time the task loses its connection to the primary, or no primary is found. */
  readonly onLoss: (error: PrimaryLost) => void;
}

/**
 * Work that runs on the primary, and is rerun after a failover.
 * @param working a callback that the task calls after a successful write. The call resets the
 * timeout after which the import gives up looking for a writable primary
 */
export type Task = (
  member: ImportMember,
  signal: AbortSignal,
  working: () => void,
) => Promise<void>;

/**
 * Runs a task on the primary. Whenever the task throws PrimaryLost, runs it again on the next
 * primary.
 */
export async function onPrimary({ cluster, signal, onLoss }: Following, task: Task): Promise<void> {
  let deadline: number | undefined;
  for (let isFirst = true; ; isFirst = false) {
    try {
      const member = await cluster.primary().catch((cause: unknown) => {
        if (isFirst || cause instanceof NotRunningError) throw cause;
        return undefined;
      });
      if (member === undefined) throw new PrimaryLost('There is no primary');
      using watch = watching(cluster, member);
      await task(member, AbortSignal.any([signal, watch.signal]), () => {
        deadline = undefined;
      });
      return;
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof PrimaryLost)) throw error;
      deadline ??= performance.now() + PRIMARY_TIMEOUT_MS;
      if (performance.now() > deadline) {
        throw new Problem(
          `No primary accepted writes for ${PRIMARY_TIMEOUT_MS / 1000} s (${error.message}). ` +
            'Check npx holdfast status, then retry.',
          { code: 'NO_PRIMARY', cause: error },
        );
      }
      onLoss(error);
      await sleep(RETRY_MS);
    }
  }
}

/** Waits for a primary, and runs statements there. `task` runs again after a failover. */
export async function asRootOnPrimary<T>(
  cluster: Cluster,
  task: (root: Root) => Promise<T>,
): Promise<T> {
  let result: T | undefined;
  const following = { cluster, signal: new AbortController().signal, onLoss: () => undefined };
  await onPrimary(following, async (member, signal) => {
    result = await task(rootOn(member, signal));
  });
  return result as T;
}

/**
 * Returns a signal that aborts when another member becomes the primary. This is needed because a
 * frozen primary never closes its connections.
 */
function watching(
  cluster: Cluster,
  member: ImportMember,
): Disposable & { readonly signal: AbortSignal } {
  const controller = new AbortController();
  const poll = async (): Promise<void> => {
    while (!controller.signal.aborted) {
      await sleep(WATCH_MS, undefined, { signal: controller.signal });
      const now = await cluster.primary().catch(() => undefined);
      if (now !== undefined && now.name !== member.name) controller.abort();
    }
  };
  poll().catch(() => undefined);
  return { signal: controller.signal, [Symbol.dispose]: () => controller.abort() };
}
