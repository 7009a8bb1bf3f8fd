import { FOLLOWER_USER } from '../../common/names.ts';
import { refuse } from '../check/finding.ts';
import { requireDistinct } from '../cutover/watch.ts';
import { Refused, Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import type { Selection } from '../state.ts';
import { nameOf, readCatalog } from './accounts.ts';
import { closeCluster, closeSource, disconnect, setLock } from './close.ts';
import { enabledEvents, pauseEvents, resumeEvents } from './events.ts';
import { indirectWriters } from './indirect.ts';
import { ACCESS, Ledger, lockAccounts, openBounded, type Target } from './ledger.ts';
import { NO_SUCH_OBJECT, synchronizeCluster, synchronizeSource } from './synchronize.ts';
import {
  countRootWrites,
  ROOT_HAS_WRITTEN,
  sharedAmong,
  unclosableOnSource,
} from './unclosable.ts';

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
   * The caller's existing sessions, used instead of new ones so that a process that takes over the
   * migration can stop the caller by killing them. `source` is absent if the source is unreachable.
   */
  readonly held?: {
    readonly cluster: MigrationSession;
    readonly source?: MigrationSession | undefined;
  };
}

type Kind = Server['kind'];

/** Connects to a side lazily, because opening the cluster must work even if the source is down. */
type On = (kind: Kind) => Promise<Target>;

const ER_CANT_CREATE_USER_WITH_GRANT = 1410;

async function step(
  sides: Sides & Pick<Target, 'postponesNewUsers'>,
  signal: AbortSignal,
  work: (ledger: Ledger, on: On) => Promise<void>,
): Promise<void> {
  using stack = new DisposableStack();
  const cluster = await lockAccounts(
    sides.held?.cluster ?? (await openBounded(sides.cluster, stack, signal)),
  );
  const row = await ACCESS.read(cluster);
  if (row === undefined)
    throw new Refused('The migration has no record of its accounts. Cancel it, and start again.');
  const ledger = new Ledger(cluster, row);
  let source = sides.held?.source;
  await work(ledger, async (kind) => {
    if (kind === 'cluster') return { ...sides, ledger, signal, session: cluster };
    if (sides.held && !source) throw new Unavailable('The source is unreachable');
    if (source === undefined) {
      source = await openBounded(sides.source, stack, signal);
      await requireDistinct(source, cluster);
    }
    return { ...sides, ledger, signal, session: source };
  });
  await cluster.confirm();
}

/**
 * Blocks application writes to the cluster's copy, and creates the migrated accounts there. Does
 * not change the source.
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
    if (sides.wayBack) await ledger.record({ rootWrites: await countRootWrites(session) });
    await closeCluster(await on('cluster'));
    await synchronize(on, 'source', false);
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
      // Kill the locked accounts' sessions again: if the source has failed over, the promoted
      // replica still has sessions from before the lock.
      if (source) await disconnect(await on('source'), source.locked);
      await synchronize(on, source ? 'cluster' : 'source', false);
    },
  );

/**
 * Prepares a cutover: synchronizes accounts and, with `--way-back`, disables the scheduled events
 * on `origin`, the side that applications now use. Call this before making that side read-only,
 * which blocks ALTER EVENT. After a failure, call {@link openSide} for it.
 * @throws Refused
 */
export const prepareHandover = (sides: Sides, origin: Kind, signal: AbortSignal): Promise<void> =>
  step(sides, signal, async (ledger, on) => {
    await synchronize(on, origin, sides.wayBack);
    if (!sides.wayBack) return;
    const target = await on(origin);
    const migrated = origin === 'cluster' ? ledger.entries.users : [];
    refuse(await indirectWriters(target.session, sides.databases, migrated));
    if (origin === 'source') {
      const last = ledger.entries.rootWrites;
      const rootWrites = await countRootWrites(target.session);
      await ledger.record({ rootWrites });
      // Refuse the cutover if root has written on the source since the last check. A server restart
      // resets the counter, so any change to a nonzero value counts, even a decrease.
      if (rootWrites !== last && rootWrites > 0) refuse([ROOT_HAS_WRITTEN]);
    }
    await pauseEvents(target);
  });

/**
 * Synchronizes accounts and checks scheduled events a final time during a cutover. Call this while
 * writes to `origin` are blocked, once the other side has caught up.
 * @throws Refused
 */
export const confirmHandover = (sides: Sides, origin: Kind, signal: AbortSignal): Promise<void> =>
  step(sides, signal, async (ledger, on) => {
    await synchronize(on, origin, sides.wayBack);
    const events = (await enabledEvents(await on(origin))).map(({ name }) => name);
    if (!sides.wayBack) await ledger.record({ events });
    else if (events.length > 0)
      throw new Refused(
        `The event ${events.join(', ')} was enabled during the cutover. Repeat the cutover.`,
      );
  });

/**
 * Lets applications use the source or the cluster: unlocks its accounts and resumes its scheduled
 * events. Call this for the new side once a cutover is committed, or for the unfenced old side
 * after an abort.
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
 * After a cutover, locks application accounts out of the side that they used before, while its
 * databases are still read-only. If this throws, they must stay read-only.
 */
export const closeSide = (sides: Sides, kind: Kind, signal: AbortSignal): Promise<void> =>
  step(sides, signal, async (_, on) =>
    (kind === 'source' ? closeSource : closeCluster)(await on(kind)),
  );

/**
 * Drops the follower's account and, optionally, the migrated accounts from the cluster, and
 * restores revoked grants.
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

async function synchronize(on: On, origin: Kind, willClose: boolean): Promise<void> {
  const { ledger, session, databases } = await on(origin);
  const catalog = await readCatalog(session, databases);
  if (origin === 'source') {
    if (willClose) refuse(await unclosableOnSource(session, catalog, databases));
    return synchronizeCluster(catalog, await on('cluster'));
  }
  const migrated = catalog.accounts.filter(
    ({ user, host }) => host === '%' && ledger.entries.users.includes(user),
  );
  if (willClose) refuse(sharedAmong(migrated, catalog));
  return synchronizeSource(catalog, await on('source'));
}

async function restoreGrants(ledger: Ledger): Promise<void> {
  const gone = [...NO_SUCH_OBJECT, ER_CANT_CREATE_USER_WITH_GRANT];
  for (const one of ledger.entries.cluster?.revoked.toReversed() ?? [])
    await ledger.change(ledger.cluster, `GRANT ${one.what} TO ${nameOf(one)}`, gone);
}
