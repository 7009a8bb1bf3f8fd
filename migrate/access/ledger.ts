import { Rejected, Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { StoredRow, type Sequenced } from '../stored-row.ts';
import type { AccountName } from './accounts.ts';

/** The account changes that closed a side to applications. Opening the side reverts them. */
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
  /** The user names that are synchronized. */
  readonly users: readonly string[];
  /** The subset of `users` that is unlocked on the side that applications use. */
  readonly logins: readonly string[];
  /** The events to enable on the side that opens next. */
  readonly events: readonly string[];
  /** The number of write statements that root had run on the source at the last check. */
  readonly rootWrites?: number;
  /** `source` and `cluster` are each set while that side is closed to applications. */
  readonly source?: Closure | undefined;
  readonly cluster?: Closure | undefined;
}

/** The side that a step changes. */
export interface Target {
  readonly ledger: Ledger;
  readonly session: MigrationSession;
  readonly databases: readonly string[];
  readonly otherShards?: readonly Server[] | undefined;
  /**
   * If set, new accounts are added only when one is needed as a definer. The follower sets this,
   * because it cannot check other shards for user name conflicts.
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

/** Records each change on the cluster before it is made, so that any later process can undo it. */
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

  /** Marks a side as closed, and records further changes to revert when it is opened. */
  close(kind: Server['kind'], { locked = [], revoked = [] }: Partial<Closure>): Promise<void> {
    const last = this.entries[kind] ?? { locked: [], revoked: [] };
    const names = locked.map(({ user, host }) => ({ user, host }));
    return this.record({
      [kind]: { locked: [...last.locked, ...names], revoked: [...last.revoked, ...revoked] },
    });
  }

  /**
   * Runs a statement on either side, after checking that the account lock is still held on a
   * writable primary.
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
