import type { Sides as AccessSides } from '../access/access.ts';
import { APPLY_LOCK } from '../cursor.ts';
import { Rejected, Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { MIGRATION, type Migration, type Selection } from '../state.ts';
import type { Sequenced } from '../stored-row.ts';
import { requireDistinct } from './watch.ts';

/*
 * Only a session that holds the control lock (a MySQL named lock) on the source or the cluster may
 * block or allow application writes there. A process that takes over kills that session, and gets
 * the lock only after the session's last statement has ended. Neither a queued statement nor a
 * frozen process can therefore take effect later.
 */

export type Sides<T> = Readonly<Record<Server['kind'], T>>;
export type Row = Sequenced<Migration>;

/**
 * Sessions on the cluster and the source, each holding the named lock that lets only one process
 * run a cutover.
 */
export interface Control {
  readonly cluster: MigrationSession;
  /** Undefined if the source is unreachable. */
  readonly source: MigrationSession | undefined;
  readonly signal: AbortSignal;
}

const UNREACHABLE: Server = {
  kind: 'source',
  access: () => Promise.reject(new Unavailable('The source is unreachable')),
};

/**
 * Builds the arguments for access/access.ts, so that accounts and events are changed in the
 * sessions that hold the control lock.
 */
export const accessOf = (held: Control, { databases, wayBack }: Selection): AccessSides => ({
  databases,
  wayBack,
  cluster: held.cluster.server,
  source: held.source?.server ?? UNREACHABLE,
  held,
});

const CONTROL_LOCK = "'holdfast.cutover'";
const ER_NO_SUCH_THREAD = 1094;

export async function kill(session: MigrationSession, id: string | undefined): Promise<void> {
  try {
    if (id !== undefined) await session.query(`KILL ${Number(id)}`);
  } catch (error) {
    if (!(error instanceof Rejected && error.errno === ER_NO_SUCH_THREAD)) throw error;
  }
}

async function seize(session: MigrationSession, lock: string): Promise<void> {
  if ((await session.value(`SELECT GET_LOCK(${lock}, 1)`)) === '1') return;
  await kill(session, await session.value(`SELECT IS_USED_LOCK(${lock})`));
  if ((await session.value(`SELECT GET_LOCK(${lock}, 3)`)) !== '1')
    throw new Unavailable(`An earlier statement on the ${session.server.kind} has not ended`);
}

/**
 * Takes the named lock that replication needs to apply changes, killing its holder if necessary.
 * Nothing is replicated to this server until the session ends.
 */
export const seizeApplyLock = (session: MigrationSession): Promise<void> =>
  seize(session, APPLY_LOCK);

/**
 * Opens a session and takes the control lock, killing its holder if necessary.
 * @param cluster when connecting to the source, the caller's cluster session, which must not be
 * killed if both addresses reach the same server
 * @returns a session that holds the control lock
 */
export async function takeControl(
  server: Server,
  signal: AbortSignal,
  cluster?: MigrationSession,
): Promise<MigrationSession> {
  using onError = new DisposableStack();
  const session = onError.use(await MigrationSession.open(server, signal));
  if (cluster !== undefined) await requireDistinct(session, cluster);
  await seize(session, CONTROL_LOCK);
  onError.move();
  return session;
}

/**
 * Like {@link takeControl}, but returns undefined on failure, because a committed cutover must be
 * able to make the cluster writable while the source is down.
 */
export async function controlIfReachable(
  source: Server,
  signal: AbortSignal,
  cluster: MigrationSession,
): Promise<MigrationSession | undefined> {
  const session = await takeControl(source, signal, cluster).catch(() => undefined);
  signal.throwIfAborted();
  return session;
}

/**
 * Updates the migration row by compare-and-set. Once this resolves, the change survives a failover,
 * and no other update based on `last` can commit.
 */
export async function record(
  cluster: MigrationSession,
  last: Row,
  change: Partial<Migration>,
): Promise<Row> {
  const row = await MIGRATION.replace(cluster, last, { ...last.value, ...change });
  await cluster.confirm();
  return row;
}
