import type { Sides as AccessSides } from '../access/access.ts';
import { APPLY_LOCK } from '../cursor.ts';
import { Rejected, Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { MIGRATION, type Migration, type Selection } from '../state.ts';
import type { Sequenced } from '../stored-row.ts';
import { requireDistinct } from './watch.ts';

/*
 * Whoever fences, opens or closes a side does so in a session that holds the control lock there. A
 * successor kills that session, and gets the lock only when its last statement has ended. So neither
 * a queued statement nor a frozen process can take effect later.
 */

export type Sides<T> = Readonly<Record<Server['kind'], T>>;
export type Row = Sequenced<Migration>;

/** Sessions that hold the control lock. */
export interface Control {
  readonly cluster: MigrationSession;
  /** Undefined if it is unreachable. */
  readonly source: MigrationSession | undefined;
  readonly signal: AbortSignal;
}

const UNREACHABLE: Server = {
  kind: 'source',
  access: () => Promise.reject(new Unavailable('The source is unreachable')),
};

/** Has accounts and events changed under the control lock. */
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

/** Excludes every follower from a side, until the session ends. */
export const seizeApplyLock = (session: MigrationSession): Promise<void> =>
  seize(session, APPLY_LOCK);

/**
 * @param cluster for the source, the caller's other session, which this must not kill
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

/** @returns undefined after any failure, since the cluster must open whatever the source does */
export async function controlIfReachable(
  source: Server,
  signal: AbortSignal,
  cluster: MigrationSession,
): Promise<MigrationSession | undefined> {
  const session = await takeControl(source, signal, cluster).catch(() => undefined);
  signal.throwIfAborted();
  return session;
}

/** Resolves when the change survives a failover, and no other change of `last` can commit. */
export async function record(
  cluster: MigrationSession,
  last: Row,
  change: Partial<Migration>,
): Promise<Row> {
  const row = await MIGRATION.replace(cluster, last, { ...last.value, ...change });
  await cluster.confirm();
  return row;
}
