import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { aborted } from 'node:util';
import type { Store } from '../../../common/deployment/store.ts';
import { confirmHandover, prepareHandover } from '../access/access.ts';
import { untilApplied } from '../apply/wait-for-position.ts';
import { refuse } from '../check/finding.ts';
import { replication } from '../check/settings.ts';
import { CURSOR } from '../cursor.ts';
import { Refused } from '../errors.ts';
import { currentPosition, hasReached, type MigrationPosition } from '../position.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { rolesIn, type Attempt, type Logins } from '../state.ts';
import { refuseDdlSince } from '../verify/recheck.ts';
import { noteAttempt } from './attempt.ts';
import {
  accessOf,
  record,
  seizeApplyLock,
  takeControl,
  type Row,
  type Sides,
} from './control-lock.ts';
import { fence, unfence, writableOf } from './fence.ts';
import { pauseExceeded } from './pause.ts';
import { Replicas, type ReplicaChoice } from './replicas.ts';
import { openNewSide } from './settle.ts';
import { uuidOf } from './watch.ts';

interface Options {
  readonly logins: Store<Logins>;
  readonly otherShards: readonly Server[];
  readonly replicas: ReplicaChoice;
  /** Identifies the last DDL statement that the verification covered. */
  readonly lastDdl: string;
  readonly maxPauseMs: number;
  readonly signal: AbortSignal;
}

/** What the stages of a cutover share. */
interface Cutover {
  readonly options: Options;
  readonly roles: ReturnType<typeof rolesIn>;
  readonly isForward: boolean;
  readonly databases: readonly string[];
  readonly origin: MigrationSession;
  readonly destination: MigrationSession;
  /** The same two sessions by side, with a signal that also aborts at `timeout`. */
  readonly control: Sides<MigrationSession> & { readonly signal: AbortSignal };
  readonly access: Parameters<typeof prepareHandover>[0];
  readonly replicas: Replicas | undefined;
  /** Aborted when writes have paused for `maxPauseMs`. */
  readonly timeout: AbortController;
}

interface Prepared {
  /** The databases that were writable before the fence. */
  readonly writable: readonly string[];
  readonly undecided: Row;
  readonly accounts: Awaited<ReturnType<typeof prepareHandover>>;
  /** Records the stage of a forward cutover outside MySQL. */
  readonly note: (stage: Attempt['stage']) => Promise<void>;
}

/**
 * Moves application writes from the source to the cluster, or back. After an error, the cutover may
 * or may not be committed, so always call `settle` afterward to complete or abort the cutover.
 * @param verified the migration's state row as it was before the tables were compared
 * @returns how long neither server accepted writes, in milliseconds
 */
export async function cutOver(
  servers: Sides<Server>,
  verified: Row,
  options: Options,
): Promise<number> {
  const { otherShards, replicas: choice, maxPauseMs, signal } = options;
  const { phase, databases } = verified.value;
  const roles = rolesIn(phase);
  const timeout = new AbortController();
  const inTime = AbortSignal.any([signal, timeout.signal]);
  // Open `origin`, the session on the currently writable server, without the cutover's timeout. The
  // session must stay open after a timeout, so that it can make that server writable again.
  using origin = await takeControl(servers[roles.origin], signal);
  using destination = await takeControl(servers[roles.destination], inTime);
  const isForward = roles.origin === 'source';
  const [source, cluster] = isForward ? [origin, destination] : [destination, origin];
  const control = { source, cluster, signal: inTime };
  const access = { ...accessOf(control, verified.value), otherShards };

  // The old server must stay read-only even if it fails over. If it is the source, the cutover
  // therefore checks that the source's replicas have applied READ ONLY. If it is the holdfast
  // cluster, no check is needed: READ ONLY precedes the cutover's commit in the binary log, so any
  // new primary that has the commit is read-only too.
  using replicas = isForward ? new Replicas(source, choice) : undefined;
  const cutover = {
    options,
    roles,
    isForward,
    databases,
    origin,
    destination,
    control,
    access,
    replicas,
    timeout,
  };

  const prepared = await prepare(cutover, verified);
  const fencedAt = performance.now();
  using _timer = setTimeout(() => timeout.abort(), maxPauseMs);
  const equalAt = await fenceAndCatchUp(cutover, prepared).catch(async (error: unknown) => {
    await rollBack(cutover, prepared);
    throw error;
  });
  const decided = await commit(cutover, prepared, equalAt);
  await openNewSide(control, destination, decided, equalAt);
  return performance.now() - fencedAt;
}

/** Records the attempt, and does all the work that needs no pause in writes. */
async function prepare(cutover: Cutover, verified: Row): Promise<Prepared> {
  const { options, roles, isForward, databases, origin, access, replicas } = cutover;
  const { source, cluster, signal: inTime } = cutover.control;
  await replicas?.connect(cluster, inTime);
  if (isForward) refuse(await replication({ source }));

  const writable = await writableOf(origin, databases);
  const id = randomUUID();
  const note = (stage: Attempt['stage']): Promise<void> =>
    noteAttempt(options.logins, source, { id, writable, stage });
  const undecided = await record(cluster, verified, { cutover: { stage: 'fencing', writable } });
  const accounts = await prepareHandover(access, roles.origin, inTime);
  if (isForward) await note('fencing');
  return { writable, undecided, accounts, note };
}

/**
 * Stops writes on the old server, and waits until the cutover is safe to commit.
 * @returns the new server's position, at which both servers have the same data
 */
async function fenceAndCatchUp(cutover: Cutover, prepared: Prepared): Promise<MigrationPosition> {
  const { options, roles, databases, origin, destination, timeout } = cutover;
  const { signal: inTime } = cutover.control;
  const startedAt = performance.now();
  await fence(origin, databases);
  const fenceMs = performance.now() - startedAt;
  let waitedFor = 'the fence';
  try {
    inTime.throwIfAborted();
    waitedFor = `the ${roles.destination} to catch up`;
    await untilApplied(destination, await currentPosition(origin), inTime);
    waitedFor = 'the final checks';
    await checkBeforeCommit(cutover, prepared, fenceMs);
    return await currentPosition(destination);
  } catch (error) {
    throw timeout.signal.aborted ? pauseExceeded(options.maxPauseMs, waitedFor, fenceMs) : error;
  }
}

/** Stops the follower, and checks that the accounts, the schema and the fence are as expected. */
async function checkBeforeCommit(
  cutover: Cutover,
  { writable, accounts, note }: Prepared,
  fenceMs: number,
): Promise<void> {
  const { options, roles, isForward, databases, origin, destination, access, replicas } = cutover;
  const { cluster, signal: inTime } = cutover.control;
  await confirmHandover(access, roles.origin, inTime, accounts);
  await replicas?.untilFenced(cluster, writable, fenceMs);
  await seizeApplyLock(destination);
  await refuseDdlSince(destination, options.lastDdl);
  if (isForward) await Promise.race([note('deciding'), aborted(inTime, cutover.timeout)]);
  inTime.throwIfAborted();
  await requireFenced(origin, destination, databases, inTime);
}

/**
 * Makes the old server writable again after a failure before the commit. That can fail too, so it
 * also records outside MySQL that the cutover is still uncommitted (stage `fencing`). With that
 * record, the maintenance reconciler can make the old server writable even while the cluster is down.
 */
async function rollBack(
  { origin, isForward }: Cutover,
  { writable, note }: Prepared,
): Promise<void> {
  await unfence(origin, writable).catch(() => undefined);
  if (isForward) await note('fencing').catch(() => undefined);
}

/** Commits the cutover. The outcome is unknown after an error, so no rollback may follow. */
const commit = (
  { control, isForward }: Cutover,
  { undecided }: Prepared,
  equalAt: MigrationPosition,
): Promise<Row> =>
  record(control.cluster, undecided, {
    phase: isForward ? 'promoted' : 'following',
    cutover: { stage: 'opening', equalAt },
    wasPromoted: true,
  });

/**
 * Checks that the old server's databases are still READ ONLY. The check uses a new connection,
 * because a failover may have moved the old server's address to a replica that never applied READ
 * ONLY.
 */
async function requireFenced(
  origin: MigrationSession,
  destination: MigrationSession,
  databases: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { kind } = origin.server;
  using current = await MigrationSession.open(origin.server, signal);
  if ((await uuidOf(current)) !== (await uuidOf(origin)))
    throw new Refused(`The ${kind} has failed over to another server.`);
  if ((await writableOf(current, databases)).length > 0)
    throw new Refused(`Another session has lifted READ ONLY on the ${kind}.`);
  // Wait until the old server (`origin`) has every transaction that the new server (`destination`)
  // has applied. The new server can be ahead if the old server had a failover, and the migration
  // kept reading from the replaced primary.
  const cursor = await CURSOR.read(destination);
  if (cursor === undefined) throw new Refused(`The ${destination.server.kind} is not following.`);
  while (!hasReached(await currentPosition(current), cursor.value.position))
    await sleep(5, undefined, { signal });
}
