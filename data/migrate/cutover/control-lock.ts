import type { Sides as AccessSides } from '../access/access.ts';
import { APPLY_LOCK } from '../cursor.ts';
import { Rejected, Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { MIGRATION, type Migration, type Selection } from '../state.ts';
import type { Sequenced } from '../stored-row.ts';
import { requireDistinct } from './watch.ts';

/*
 * The control lock ensures that only one process runs a migration's cutover. It is a MySQL named
 * lock, taken on both the source and the cluster. A session must hold a server's lock to block or
 * unblock application writes there.
 * A new process takes over by killing the holder's session. MySQL releases the lock only after the
 * killed session's last statement has ended. So the previous process can change nothing afterward,
 * even if it was frozen or had queued a statement.
 */

export type Sides<T> = Readonly<Record<Server['kind'], T>>;
export type Row = Sequenced<Migration>;

/**
 * Sessions on the cluster and the source, each holding the named lock that lets only one process
 * run a cutover.
 */
export interface Control {
  readonly cluster: MigrationSession;
  /** The session on the source server, or undefined if the source is unreachable. */
  readonly source: MigrationSession | undefined;
  readonly signal: AbortSignal;
}

const UNREACHABLE: Server = {
  kind: 'source',
  access: () => Promise.reject(new Unavailable('The source is unreachable')),
};

/**
 * Builds the arguments for access/access.ts, so that it changes accounts and scheduled events
 * through the sessions that hold the cutover's named lock.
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
 * Takes the named lock that the migration needs to apply changes, and kills the lock's current
 * holder if necessary. The migration then applies nothing to this server until `session` ends.
 */
export const seizeApplyLock = (session: MigrationSession): Promise<void> =>
  seize(session, APPLY_LOCK);

/**
 * Opens a session and takes the control lock (the named lock for cutovers). Kills the lock's
 * current holder if necessary.
 * @param cluster the caller's session on the cluster. Pass it when `server` is the source, so that
 * it is not killed if the source and the cluster turn out to be the same server.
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
 * Like {@link takeControl}, but returns undefined instead of throwing. This lets a cutover that is
 * past its point of no return make the cluster writable even if the source server is down.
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
