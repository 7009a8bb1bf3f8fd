import { Rejected, Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { StoredRow, type Sequenced } from '../stored-row.ts';
import type { AccountName } from './accounts.ts';

/**
 * The account changes that keep applications from writing to the source or the cluster. They are
 * reverted when applications move to that server.
 */
export interface Closure {
  readonly locked: readonly AccountName[];
  /**
   * Privileges revoked from the cluster's non-migrated accounts. `what` is `PRIVILEGES ON OBJECT`.
   */
  readonly revoked: readonly (AccountName & { readonly what: string })[];
}

interface Entries {
  /** The migrated databases. import/migrating.ts reads this field. */
  readonly databases: readonly string[];
  /** The user names whose accounts are kept in sync between the source and the cluster. */
  readonly users: readonly string[];
  /** The subset of `users` that is unlocked on the side that applications use. */
  readonly logins: readonly string[];
  /**
   * The scheduled events to enable on the server that applications use once the cutover completes
   * or aborts.
   */
  readonly events: readonly string[];
  /** The number of write statements that root had run on the source at the last check. */
  readonly rootWrites?: number;
  /**
   * `source` and `cluster` are each set while applications are locked out of that server, and list
   * the changes to revert.
   */
  readonly source?: Closure | undefined;
  readonly cluster?: Closure | undefined;
}

/** The server (source or cluster) whose accounts or scheduled events are being changed. */
export interface Target {
  readonly ledger: Ledger;
  readonly session: MigrationSession;
  readonly databases: readonly string[];
  readonly otherShards?: readonly Server[] | undefined;
  /**
   * If set, a new source account is not copied yet unless it is needed as a definer. The background
   * replication process sets this, because it cannot check other shards for user name conflicts.
   */
  readonly postponesNewUsers?: boolean;
  readonly signal: AbortSignal;
}

export const ACCESS = new StoredRow<Entries>('access');

/**
 * Opens a session with a short `wait_timeout`, so that its locks are released if this process
 * freezes.
 */
export async function openBounded(
  server: Server,
  stack: DisposableStack,
  signal: AbortSignal,
): Promise<MigrationSession> {
  const session = stack.use(await MigrationSession.open(server, signal));
  await session.query('SET lock_wait_timeout = 5, wait_timeout = 30');
  return session;
}

/**
 * Takes the lock that serializes account changes, including those of `holdfast database`. It is
 * held until the session ends.
 */
export async function lockAccounts(cluster: MigrationSession): Promise<MigrationSession> {
  if ((await cluster.value("SELECT GET_LOCK('holdfast.database', 10)")) !== '1')
    throw new Unavailable('Another session is changing accounts on the cluster');
  await cluster.confirm();
  return cluster;
}

/**
 * An undo log for a migration's changes to accounts and scheduled events. Each change is recorded
 * on the cluster before it is made, so that any later process can revert it.
 */
export class Ledger {
  readonly cluster: MigrationSession;
  #row: Sequenced<Entries>;

  /** @param cluster a session returned by {@link lockAccounts} */
  constructor(cluster: MigrationSession, row: Sequenced<Entries>) {
    this.cluster = cluster;
    this.#row = row;
  }

  get entries(): Entries {
    return this.#row.value;
  }

  async record(changes: Partial<Entries>): Promise<void> {
    const entries = { ...this.entries, ...changes };
    if (JSON.stringify(entries) === JSON.stringify(this.entries)) return;
    await this.cluster.confirm();
    this.#row = await ACCESS.replace(this.cluster, this.#row, entries);
    await this.cluster.confirm();
  }

  /**
   * Records that applications are locked out of the source or the cluster, and adds the given
   * account locks and revoked privileges to those to revert later.
   */
  close(kind: Server['kind'], { locked = [], revoked = [] }: Partial<Closure>): Promise<void> {
    const last = this.entries[kind] ?? { locked: [], revoked: [] };
    const names = locked.map(({ user, host }) => ({ user, host }));
    return this.record({
      [kind]: { locked: [...last.locked, ...names], revoked: [...last.revoked, ...revoked] },
    });
  }

  /**
   * Runs a statement on the source or the cluster, after checking that the cluster session, which
   * holds the named lock for account changes, is still on a writable primary.
   */
  async change(
    session: MigrationSession,
    sql: string | Buffer,
    tolerated: readonly number[] = [],
  ): Promise<void> {
    await this.cluster.confirm();
    await session.execute(Buffer.from(sql).toString('latin1')).catch((error: unknown) => {
      if (!(error instanceof Rejected && tolerated.includes(error.errno))) throw error;
    });
  }
}
