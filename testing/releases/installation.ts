import { createConnection } from 'mysql2/promise';
import { value } from '../harness/replication.ts';
import type { openWorkspace } from './release.ts';

/** A local installation that a release creates, and that today's code then takes over. */
export interface Installation extends Omit<Awaited<ReturnType<typeof openWorkspace>>, 'archived'> {
  readonly data: string;
  /** The release's CLI. */
  readonly main: string;
  /** Runs a command of the release on the data directory, and returns its output. */
  readonly released: (...args: readonly string[]) => Promise<string>;
  /** Like `released`, with today's code. */
  readonly today: (...args: readonly string[]) => Promise<string>;
  /** Waits until point-in-time recovery is possible up to the time of this call. */
  readonly archived: () => Promise<void>;
  /** Releases resources at the end of the test. */
  readonly resources: AsyncDisposableStack;
}

/** How one kind of data is written by a release and checked today. The steps run in this order. */
export interface Steps {
  readonly beforeBackup?: () => Promise<unknown>;
  /** A restore must replay these writes from the archived binary log. */
  readonly afterBackup?: () => Promise<unknown>;
  /** Commits a transaction, because an idle stack uploads its binary log only once a minute. */
  readonly commit?: () => Promise<unknown>;
  readonly beforeStop?: () => Promise<unknown>;
  readonly whileStopped?: () => Promise<unknown>;
  /** Today's code runs on the release's data directory. */
  readonly afterUpgrade?: () => Promise<unknown>;
  /** Checks the restored backup with a single server. */
  readonly inRestoredData?: (query: (sql: string) => Promise<unknown>) => Promise<unknown>;
  /** Replaces `inRestoredData`, if the test starts a whole stack on the restored backup. */
  readonly inRestoredStack?: () => Promise<unknown>;
}

export type StoredData = (installation: Installation) => Steps;

export const connect = (uri: string) => createConnection({ uri, allowPublicKeyRetrieval: true });

/** Runs a statement on a new application connection, and returns the first value of the result. */
export async function query(uri: string, sql: string): Promise<unknown> {
  await using connection = await connect(uri);
  return await value(connection, sql);
}
