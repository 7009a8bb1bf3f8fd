import { setTimeout as sleep } from 'node:timers/promises';
import { Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';

const POLL_MS = { cluster: 1000, source: 5000 };
const QUERY_TIMEOUT_MS = 5000;
const SILENCE_MS = 60_000;

/**
 * Runs short queries in a new session.
 * @throws Unavailable if they time out
 */
export async function briefly<T>(
  server: Server,
  stop: AbortSignal,
  work: (session: MigrationSession) => Promise<T>,
): Promise<T> {
  const timeout = AbortSignal.timeout(QUERY_TIMEOUT_MS);
  try {
    using session = await MigrationSession.open(server, AbortSignal.any([stop, timeout]));
    const result = await work(session);
    // Close the connection cleanly, so that the server does not count an aborted client.
    await session.connection.end();
    return result;
  } catch (error) {
    throw timeout.aborted ? new Unavailable(`The ${server.kind} does not respond`) : error;
  }
}

export const uuidOf = (session: MigrationSession): Promise<string | undefined> =>
  session.value('SELECT @@server_uuid');

/**
 * Fails if the address of the migration's source server leads to the holdfast cluster. That happens
 * if an administrator has pointed the source's address at the cluster to redirect applications.
 */
export async function requireDistinct(
  source: MigrationSession,
  cluster: MigrationSession,
): Promise<void> {
  if ((await uuidOf(source)) === (await uuidOf(cluster)))
    throw new Unavailable("The source's address leads to this cluster. Point it at the old server");
}

interface Watch {
  readonly servers: readonly Server[];
  /** Polled to check whether the work is still needed. */
  readonly isCurrent?: (cluster: MigrationSession) => Promise<boolean>;
  readonly signal: AbortSignal;
}

/** The migration's state has changed, so the work in progress is no longer needed. */
export class Superseded extends Unavailable {
  constructor() {
    super('The state of the migration has changed');
  }
}

/**
 * Runs `work` without a timeout, while probing each server with new connections. Without the
 * probes, `work` would wait forever on a frozen server.
 * @throws Unavailable, and aborts `work`, if a probe reaches a server with a different UUID, or if
 * probes fail for a minute
 */
export async function watched<T>(
  { servers, isCurrent, signal: stop }: Watch,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const ended = new AbortController();
  const signal = AbortSignal.any([stop, ended.signal]);

  async function poll(server: Server, uuid: string | undefined): Promise<never> {
    for (let heardAt = performance.now(); ;) {
      await sleep(POLL_MS[server.kind], undefined, { signal });
      try {
        await briefly(server, signal, async (session) => {
          if ((await uuidOf(session)) !== uuid)
            ended.abort(new Unavailable(`The ${server.kind} has a new primary`));
          else if (server.kind === 'cluster' && (await isCurrent?.(session)) === false)
            ended.abort(new Superseded());
        });
        heardAt = performance.now();
      } catch (error) {
        if (performance.now() - heardAt > SILENCE_MS) throw error;
      }
    }
  }

  try {
    for (const server of servers)
      poll(server, await briefly(server, signal, uuidOf)).catch((error: unknown) =>
        ended.abort(error),
      );
    return await work(signal);
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  } finally {
    ended.abort();
  }
}
