import { Rejected, Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { StoredRow, type Sequenced } from '../stored-row.ts';
import type { AccountName } from './accounts.ts';

/** What opening a side must undo. */
export interface Closure {
  readonly locked: readonly AccountName[];
  /** Privileges of the cluster's own accounts. `what` is `PRIVILEGES ON OBJECT`. */
  readonly revoked: readonly (AccountName & { readonly what: string })[];
}

interface Entries {
  /** For import/migrating.ts. */
  readonly databases: readonly string[];
  /** The user names that are synchronized. */
  readonly users: readonly string[];
  /** Those of them that are not locked on the open side. */
  readonly logins: readonly string[];
  /** The events to enable on the side that opens next. */
  readonly events: readonly string[];
  /** How often root had written on the source when that was last reported. */
  readonly rootWrites?: number;
  /** Present while that side is closed. */
  readonly source?: Closure | undefined;
  readonly cluster?: Closure | undefined;
}

/** The side that a step changes. */
export interface Target {
  readonly ledger: Ledger;
  readonly session: MigrationSession;
  readonly databases: readonly string[];
  readonly otherShards?: readonly Server[] | undefined;
  /** The follower cannot see the other shards' user names, so it adds accounts only for a new definer. */
  readonly postponesNewUsers?: boolean;
  readonly signal: AbortSignal;
}

export const ACCESS = new StoredRow<Entries>('access');

/** A session whose locks a frozen process loses after `wait_timeout`. */
export async function openBounded(
  server: Server,
  stack: DisposableStack,
  signal: AbortSignal,
): Promise<MigrationSession> {
  const session = stack.use(await MigrationSession.open(server, signal));
  await session.query('SET lock_wait_timeout = 5, wait_timeout = 30');
  return session;
}

/** Excludes other account changes, also those of `holdfast database`, until the session ends. */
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

  /** @param cluster from {@link lockAccounts} */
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

  /** Marks a side as closed, and adds to what opening it must undo. */
  close(kind: Server['kind'], { locked = [], revoked = [] }: Partial<Closure>): Promise<void> {
    const last = this.entries[kind] ?? { locked: [], revoked: [] };
    const names = locked.map(({ user, host }) => ({ user, host }));
    return this.record({
      [kind]: { locked: [...last.locked, ...names], revoked: [...last.revoked, ...revoked] },
    });
  }

  /** Changes either side, while the lock is still held on a writable primary. */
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
