import { FOLLOWER_USER } from '../../../common/names.ts';
import { refuse } from '../check/finding.ts';
import { requireDistinct } from '../cutover/watch.ts';
import { Refused, Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import type { Selection } from '../state.ts';
import { accountsChecksum, type Catalog, nameOf, readCatalog } from './accounts.ts';
import { lockedAdministrators } from './administrators.ts';
import { closeCluster, closeSource, disconnect, setLock } from './close.ts';
import { enabledEvents, pauseEvents, resumeEvents } from './events.ts';
import { indirectWriters } from './indirect-writes.ts';
import { ACCESS, Ledger, lockAccounts, openBounded, type Target } from './ledger.ts';
import {
  administratorWrites,
  sharedAmong,
  unclosableOnSource,
  writersIn,
} from './remaining-writers.ts';
import { NO_SUCH_OBJECT, synchronizeCluster, synchronizeSource } from './synchronize.ts';

/*
 * Controls whether applications can write to the source server or to the cluster, the two sides of
 * a migration. A side is open if they can write to it, and closed otherwise. The steps appear in
 * the order in which they run, and each is safe to retry.
 */

export interface Sides extends Selection {
  readonly source: Server;
  /** The cluster, accessed with the operator's account. */
  readonly cluster: Server;
  readonly otherShards?: readonly Server[] | undefined;
  /**
   * The caller's open sessions, to use instead of new connections. If another process takes over
   * the migration, it kills these sessions, which stops the caller from making further changes.
   * `source` is absent if the source is unreachable.
   */
  readonly held?: {
    readonly cluster: MigrationSession;
    readonly source?: MigrationSession | undefined;
  };
}

type Kind = Server['kind'];

/**
 * Returns a session on the migration's source or on the cluster. The source is connected only on
 * first use. A step that needs only the cluster, such as unlocking its accounts, therefore works
 * while the source is down.
 */
type On = (kind: Kind) => Promise<Target>;

const ER_CANT_CREATE_USER_WITH_GRANT = 1410;

async function step<T>(
  sides: Sides & Pick<Target, 'postponesNewUsers'>,
  signal: AbortSignal,
  work: (ledger: Ledger, on: On) => Promise<T>,
): Promise<T> {
  using stack = new DisposableStack();
  const cluster = await lockAccounts(
    sides.held?.cluster ?? (await openBounded(sides.cluster, stack, signal)),
  );
  const row = await ACCESS.read(cluster);
  if (row === undefined)
    throw new Refused('The migration has no record of its accounts. Cancel it, and start again.');
  const ledger = new Ledger(cluster, row);
  let source = sides.held?.source;
  const result = await work(ledger, async (kind) => {
    if (kind === 'cluster') return { ...sides, ledger, signal, session: cluster };
    if (sides.held && !source) throw new Unavailable('The source is unreachable');
    if (source === undefined) {
      source = await openBounded(sides.source, stack, signal);
      await requireDistinct(source, cluster);
    }
    return { ...sides, ledger, signal, session: source };
  });
  await cluster.confirm();
  return result;
}

/**
 * Blocks application writes to the migrated databases on the cluster, and creates the migrated
 * accounts on the cluster. Does not change the source server.
 */
export async function beginAccess(sides: Sides, signal: AbortSignal): Promise<void> {
  {
    using stack = new DisposableStack();
    const cluster = await lockAccounts(
      sides.held?.cluster ?? (await openBounded(sides.cluster, stack, signal)),
    );
    if ((await ACCESS.read(cluster)) === undefined)
      await ACCESS.reset(cluster, {
        databases: sides.databases,
        users: [],
        logins: [],
        events: [],
      });
  }
  await step(sides, signal, async (ledger, on) => {
    const { session } = await on('source');
    await closeCluster(await on('cluster'));
    const catalog = await synchronize(on, 'source', false);
    if (sides.wayBack)
      await ledger.record({ rootWrites: (await administratorWrites(session, catalog)).count });
  });
}

/**
 * Copies account changes from the server that applications use (source or cluster) to the other
 * one. Does nothing unless applications are locked out of exactly one of them.
 * @throws Refused
 */
export const syncAccounts = (sides: Sides, signal: AbortSignal): Promise<void> =>
  step(
    { ...sides, postponesNewUsers: true },
    signal,
    async ({ entries: { source, cluster } }, on) => {
      if (Boolean(source) === Boolean(cluster)) return;
      // Kill the sessions of the accounts that are locked on the source. This must be repeated,
      // because the source may have failed over to a replica that has sessions from before the
      // accounts were locked.
      if (source) await disconnect(await on('source'), source.locked);
      await synchronize(on, source ? 'cluster' : 'source', false);
    },
  );

/**
 * Prepares a cutover by synchronizing accounts. With `--way-back` (reverse replication after the
 * cutover), also disables the scheduled events on `origin`, the server that applications now use.
 * Call this before making `origin` read-only, because READ ONLY blocks ALTER EVENT. If the cutover
 * fails, call {@link openSide} for `origin`.
 * @returns the checksum of the synchronized accounts, for {@link confirmHandover}
 * @throws Refused if a check shows that the cutover is unsafe
 */
export const prepareHandover = (sides: Sides, origin: Kind, signal: AbortSignal): Promise<string> =>
  step(sides, signal, async (ledger, on) => {
    const target = await on(origin);
    const checksum = await accountsChecksum(target.session);
    const catalog = await synchronize(on, origin, sides.wayBack);
    if (!sides.wayBack) return checksum;
    const migrated = origin === 'cluster' ? ledger.entries.users : [];
    refuse(await indirectWriters(target.session, sides.databases, migrated));
    if (origin === 'source') {
      refuse(lockedAdministrators(writersIn(catalog), catalog));
      const last = ledger.entries.rootWrites;
      const { count: rootWrites, finding } = await administratorWrites(target.session, catalog);
      await ledger.record({ rootWrites });
      // Refuse the cutover if an administrator has written since the last check. A server restart
      // resets `rootWrites` to 0. So a count that is lower than before, but above 0, also means new
      // writes.
      if (rootWrites !== last && rootWrites > 0) refuse([finding]);
    }
    await pauseEvents(target);
    return checksum;
  });

/**
 * Synchronizes accounts and checks scheduled events a final time during a cutover. Call this once
 * writes are blocked on `origin` (the server that applications are leaving), and the destination
 * has caught up.
 * @param prepared what {@link prepareHandover} returned. Writes are paused, so the accounts are
 * synchronized only if they have changed since
 * @throws Refused if the cutover cannot proceed, for example because a scheduled event was enabled
 * meanwhile
 */
export const confirmHandover = (
  sides: Sides,
  origin: Kind,
  signal: AbortSignal,
  prepared?: string,
): Promise<void> =>
  step(sides, signal, async (ledger, on) => {
    if ((await accountsChecksum((await on(origin)).session)) !== prepared)
      await synchronize(on, origin, sides.wayBack);
    const events = (await enabledEvents(await on(origin))).map(({ name }) => name);
    if (!sides.wayBack) await ledger.record({ events });
    else if (events.length > 0)
      throw new Refused(
        `The event ${events.join(', ')} was enabled during the cutover. Repeat the cutover.`,
      );
  });

/**
 * Lets applications use the source or the cluster, by unlocking the accounts and resuming the
 * scheduled events there. After a committed cutover, call this for the new server. After an aborted
 * cutover, call this for the old server, once READ ONLY is lifted.
 */
export const openSide = (sides: Sides, kind: Kind, signal: AbortSignal): Promise<void> =>
  step(sides, signal, async (ledger, on) => {
    const { logins, events, [kind]: closure } = ledger.entries;
    if (closure !== undefined) {
      const locked =
        kind === 'source' ? closure.locked : logins.map((user) => ({ user, host: '%' }));
      await setLock(
        await on(kind),
        locked.filter(({ user }) => logins.includes(user)),
        'UNLOCK',
      );
      if (kind === 'cluster') await restoreGrants(ledger);
    }
    if (events.length > 0 && (sides.wayBack || kind === 'cluster'))
      await resumeEvents(await on(kind));
    await ledger.record({ [kind]: undefined, events: [] });
  });

/**
 * Locks application accounts out of the old server after a cutover. Call this while that server's
 * databases are still read-only. If the call throws, the databases must stay read-only.
 */
export const closeSide = (sides: Sides, kind: Kind, signal: AbortSignal): Promise<void> =>
  step(sides, signal, async (_, on) =>
    (kind === 'source' ? closeSource : closeCluster)(await on(kind)),
  );

/**
 * Cleans up the cluster after a migration: drops the account that copied the data, and restores the
 * grants that the migration revoked. With `dropAccounts`, also drops the migrated accounts.
 */
export async function endAccess(
  cluster: Server,
  { dropAccounts, held }: { readonly dropAccounts: boolean } & Pick<Sides, 'held'>,
  signal: AbortSignal,
): Promise<void> {
  using stack = new DisposableStack();
  const session = await lockAccounts(held?.cluster ?? (await openBounded(cluster, stack, signal)));
  const row = await ACCESS.read(session);
  const users = [FOLLOWER_USER, ...(dropAccounts && row ? row.value.users : [])];
  await session.query(
    `DROP USER IF EXISTS ${users.map((user) => nameOf({ user, host: '%' })).join(', ')}`,
  );
  if (row !== undefined) {
    await restoreGrants(new Ledger(session, row));
    await ACCESS.reset(session, undefined);
  }
  await session.confirm();
}

/** @returns the origin's accounts */
async function synchronize(on: On, origin: Kind, willClose: boolean): Promise<Catalog> {
  const { ledger, session, databases } = await on(origin);
  const catalog = await readCatalog(session, databases);
  if (origin === 'source') {
    if (willClose) refuse(await unclosableOnSource(session, catalog, databases));
    await synchronizeCluster(catalog, await on('cluster'));
    return catalog;
  }
  const migrated = catalog.accounts.filter(
    ({ user, host }) => host === '%' && ledger.entries.users.includes(user),
  );
  if (willClose) refuse(sharedAmong(migrated, catalog));
  await synchronizeSource(catalog, await on('source'));
  return catalog;
}

async function restoreGrants(ledger: Ledger): Promise<void> {
  const gone = [...NO_SUCH_OBJECT, ER_CANT_CREATE_USER_WITH_GRANT];
  for (const one of ledger.entries.cluster?.revoked.toReversed() ?? [])
    await ledger.change(ledger.cluster, `GRANT ${one.what} TO ${nameOf(one)}`, gone);
}
