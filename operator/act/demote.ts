import { epochAfterLoss } from '../decide/epoch.ts';
import { describeWriters, isLong, isUndoing, type Writer } from '../decide/failover/writers.ts';
import { isLastCopy } from '../decide/observation.ts';
import { needsDemotion } from '../decide/roles.ts';
import type { MemberControl } from '../mysql/control.ts';
import { behindWriteBarrier } from '../mysql/locks/write-barrier.ts';
import { errnoOf } from '../mysql/session.ts';
import { countThreads, listSessions } from '../mysql/status/process-list.ts';
import { readWriters, WRITERS_POLL_MS } from '../mysql/status/writers.ts';
import { SUSPEND_STRICT_MODE } from '../mysql/strict-mode.ts';
import { controlOf, type Context } from './context.ts';

/** Timeout for client sessions to end once offline_mode is on, ms. */
const CLIENTS_GONE_MS = 2000;
/**
 * Extra timeout per session, ms. offline_mode closes sessions one at a time, and waits for each
 * session's thread.
 */
const PER_SESSION_MS = 3;
const CLIENTS_POLL_MS = 20;
/**
 * Timeout for setting super_read_only, in seconds. The SET blocks while tables are locked or
 * commits await an acknowledgment. After the timeout, the operator restarts mysqld, which starts
 * read-only.
 */
const READ_ONLY_S = 3;
/** How long one demotion waits for a rollback, ms. The write barrier must outlast this wait. */
const ROLLBACK_MS = 3000;
/** How much longer than lock_wait_timeout the operator waits for MySQL's response, ms. */
const RESPONSE_MS = 1000;
/** The normal lock_wait_timeout of the session that holds the operator's lock, in seconds. */
const LOCK_WAIT_S = 5;
/** The applier may still run from before the promotion, so it is prepared here too. */
const STOP_BEING_SOURCE = `SET GLOBAL rpl_semi_sync_source_enabled = OFF, ${SUSPEND_STRICT_MODE}`;
const ER_NO_SUCH_THREAD = 1094;
const ER_LOCK_WAIT_TIMEOUT = 1205;

/**
 * Makes a current or former primary offline and read-only. The order of the steps matters:
 * 1. Disconnect the clients. Otherwise, step 2 would report success for commits that no replica has
 * acknowledged.
 * 2. Disable semisynchronous replication, so that commits stop waiting for acknowledgments.
 * 3. Set super_read_only, and wait for the SET to return. Reading the variable proves nothing,
 * because it shows 1 while the SET is still blocked.
 *
 * Privileged clients can reconnect during these steps, so the operator requests the global read
 * lock to block their writes. If a step hangs, mysqld is restarted, which is safe once the clients
 * are disconnected.
 * @returns 'restarted' if mysqld had to be restarted, in which case it starts offline and read-only
 * @throws Error if a killed statement is still rolling back after step 1. Retry later
 */
export async function demote(context: Context, name: string): Promise<'closed' | 'restarted'> {
  const control = controlOf(context, name);
  return behindWriteBarrier(control, context.clock, () => close(context, control));
}

/**
 * Disconnects a member's clients, makes the member read-only, and stops its replication receiver.
 * The member keeps its data and its relay log.
 */
export async function detach(context: Context, name: string): Promise<void> {
  await context.followings.get(name);
  await context.locks.of(name).take();
  if ((await demote(context, name)) === 'closed') await controlOf(context, name).stopReceiver();
}

async function close(context: Context, control: MemberControl): Promise<'closed' | 'restarted'> {
  const { clock, journal } = context;
  const { name } = control;
  const began = clock.now();
  const { mayRollBack } = await closeClients(context, control);
  if (mayRollBack) await awaitRollback(context, control);
  try {
    await control.run(STOP_BEING_SOURCE);
    await becomeReadOnly(control, READ_ONLY_S);
    journal.note(
      'MEMBER_DEMOTED',
      `${name} demoted: its clients are disconnected, and it is read-only`,
      { durationMs: clock.now() - began },
    );
    return 'closed';
  } catch (error) {
    journal.warn(
      'DEMOTION_FAILED',
      `${name} could not be made read-only, so mysqld is being restarted: ` +
        (error as Error).message,
    );
    await context.locks.of(name).take();
    await control.restart();
    return 'restarted';
  }
}

/**
 * Waits for killed statements to roll back, which a restart would only delay. Semisynchronous
 * replication stays on meanwhile: the member is still writable for privileged clients, whose commits
 * must not succeed without a replica.
 */
async function awaitRollback({ clock }: Context, control: MemberControl): Promise<void> {
  const until = clock.now() + ROLLBACK_MS;
  for (;;) {
    const undoing = (await readWriters(control)).filter(isUndoing);
    if (undoing.length === 0) return;
    if (clock.now() > until) {
      throw new Error(
        `${control.name} becomes read-only after the rollback of ${describeWriters(undoing)}`,
      );
    }
    await clock.sleep(WRITERS_POLL_MS);
  }
}

/**
 * Like {@link closeQuickly}, but does not wait for a rollback. The member then stays offline and
 * semisynchronous, like a primary that is shutting down, and `rejoin.ts` demotes it later. Use this
 * function only if the other members can take over alone.
 */
export async function closeBeforeRollback(
  context: Context,
  name: string,
): Promise<'closed' | 'restarted' | 'rolling back'> {
  const control = controlOf(context, name);
  const { mayRollBack } = await closeClients(context, control);
  const find = async (matches: (writer: Writer) => boolean): Promise<readonly Writer[]> =>
    mayRollBack ? (await readWriters(control)).filter(matches) : [];
  let undoing = await find((writer) => isLong(writer) && writer.activity !== 'committing');
  if (undoing.length === 0) {
    if (await tryReadOnly(control)) return 'closed';
    undoing = await find(isUndoing);
    if (undoing.length === 0) return demote(context, name);
  }
  context.journal.warn(
    'ROLLBACK_DEFERRED',
    `${name} rejoins after the rollback of ${describeWriters(undoing)}. The promotion does not wait`,
  );
  return 'rolling back';
}

/**
 * A faster {@link demote}, for a primary on which no commit is stuck waiting for an acknowledgment.
 * Setting super_read_only waits for all commits in flight, so its success proves that none is
 * stuck. Disabling semisynchronous replication takes mysqld a second, so that step is left to
 * `rejoin.ts`. Use this function only if the member is not needed as a replica immediately.
 */
export async function closeQuickly(
  context: Context,
  name: string,
): Promise<'closed' | 'restarted'> {
  const control = controlOf(context, name);
  await closeClients(context, control);
  return (await tryReadOnly(control)) ? 'closed' : demote(context, name);
}

/**
 * Tries to set super_read_only.
 * @returns false if a commit or a locked table still blocks it after a second
 */
export async function tryReadOnly(control: MemberControl): Promise<boolean> {
  try {
    await becomeReadOnly(control, 1);
    return true;
  } catch (error) {
    if (errnoOf(error) !== ER_LOCK_WAIT_TIMEOUT) throw error;
    return false;
  }
}

/**
 * Sets super_read_only. The SET returns only when no commit is in flight. MySQL enforces the
 * timeout, because a client-side timeout would close the session, and so release the leader
 * election lock that the session holds.
 */
async function becomeReadOnly(control: MemberControl, waitS: number): Promise<void> {
  await control.run(`SET SESSION lock_wait_timeout = ${waitS}`);
  try {
    await control.run('SET GLOBAL super_read_only = ON', waitS * 1000 + RESPONSE_MS);
  } finally {
    await control.run(`SET SESSION lock_wait_timeout = ${LOCK_WAIT_S}`).catch(() => undefined);
  }
}

/**
 * Blocks new client logins and kills all existing client sessions, including those of accounts that
 * bypass offline_mode. Does not wait for sessions that connect later: mysqld rejects unprivileged
 * clients, and a privileged client that keeps reconnecting would make the wait endless.
 */
export async function closeClients(
  { clock, watch }: Context,
  control: MemberControl,
): Promise<{ mayRollBack: boolean }> {
  const timeoutMs = CLIENTS_GONE_MS + PER_SESSION_MS * (await countThreads(control));
  await control.run(
    `SET GLOBAL offline_mode = ON, GLOBAL event_scheduler = OFF,
    GLOBAL performance_schema_show_processlist = OFF`,
    timeoutMs,
  );
  const until = clock.now() + timeoutMs + watch.graceMs(control.name);
  let newest: number | undefined;
  for (;;) {
    const { clients: sessions, mayRollBack } = await listSessions(control);
    newest ??= Math.max(0, ...sessions.map(({ id }) => id));
    const left = sessions.filter(({ id }) => id <= (newest ?? 0));
    if (left.length === 0) return { mayRollBack };
    if (clock.now() > until) {
      throw new Error(
        `${control.name}: ${left.length} client sessions are still connected ` +
          `${timeoutMs} ms after offline_mode = ON; KILL them or restart mysqld`,
      );
    }
    for (const { id } of left) await endSession(control, id);
    await clock.sleep(CLIENTS_POLL_MS);
  }
}

async function endSession(control: MemberControl, id: number): Promise<void> {
  try {
    await control.run(`KILL ${id}`);
  } catch (error) {
    if (errnoOf(error) !== ER_NO_SUCH_THREAD) throw error;
  }
}

/**
 * Stops writes on the only member that has data, but still allows reads. Commits that await a
 * replica's acknowledgment would block a clone of the member, so they are ended without a response
 * to the client.
 * First, this function durably marks the member as the last copy of the data. A member that is
 * killed during the clone restarts offline and read-only, and without the mark would be mistaken
 * for a primary that was replaced long ago.
 */
export async function stopWrites(context: Context, name: string): Promise<void> {
  const control = controlOf(context, name);
  await context.locks.of(name).take();
  const status = await control.status();
  if (!isLastCopy({ status })) {
    context.journal.warn(
      'LAST_COPY',
      `${name} is the only member with data: ` +
        'writes are suspended until another member is re-seeded',
    );
    await control.promiseAsLastCopy(epochAfterLoss(context.watch.known()));
  }
  if (needsDemotion(status) && (await demote(context, name)) === 'restarted') return;
  await control.openAsReplica();
}
