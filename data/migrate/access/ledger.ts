import { Rejected, Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { StoredRow, type Sequenced } from '../stored-row.ts';
import type { AccountName } from './accounts.ts';

/**
 * The account locks and revoked privileges that keep applications from writing to one side of a
 * migration: the source or the cluster. Access is restored when applications move to that side.
 */
export interface Closure {
  readonly locked: readonly AccountName[];
  /**
   * The privileges that the migration revoked from the cluster's own accounts, meaning those not
   * copied from the source. `what` has the form `PRIVILEGES ON OBJECT`, as in a GRANT statement.
   */
  readonly revoked: readonly (AccountName & { readonly what: string })[];
}

interface Entries {
  /** The migrated databases. data/import/migration-guard.ts reads this field. */
  readonly databases: readonly string[];
  /** The user names whose accounts are kept in sync between the source and the cluster. */
  readonly users: readonly string[];
  /**
   * The subset of `users` that is allowed to log in. Their accounts are unlocked on the server that
   * applications currently use: the source or the cluster.
   */
  readonly logins: readonly string[];
  /**
   * The scheduled events to enable when the cutover completes or aborts. They are enabled on
   * whichever server applications then use.
   */
  readonly events: readonly string[];
  /** The number of write statements of administrators on the source at the last check. */
  readonly rootWrites?: number;
  /**
   * The account locks and revoked privileges that keep applications from writing to the source.
   * Undefined while applications have access. The next field, `cluster`, holds the same for the
   * cluster.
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
   * If true, a new account on the source is not copied yet, unless the account is the DEFINER of a
   * stored object. The migration's background replication process sets this flag, because it cannot
   * check whether another shard already has the user name.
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
   * Records that applications are locked out of the source or the cluster. Also records the given
   * account locks and revoked privileges, so that they can be reverted later.
   */
  close(kind: Server['kind'], { locked = [], revoked = [] }: Partial<Closure>): Promise<void> {
    const last = this.entries[kind] ?? { locked: [], revoked: [] };
    const names = locked.map(({ user, host }) => ({ user, host }));
    return this.record({
      [kind]: { locked: [...last.locked, ...names], revoked: [...last.revoked, ...revoked] },
    });
  }

  /**
   * Runs a statement on the source or the cluster. Account changes require a named lock, which the
   * session `this.cluster` holds. A failover or disconnect would invalidate that lock, so this
   * method first checks that the session is still connected to a writable primary.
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
