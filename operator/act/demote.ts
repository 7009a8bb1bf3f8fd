import { epochAfterLoss } from '../decide/epoch.ts';
import { isLastCopy } from '../decide/observation.ts';
import { needsDemotion } from '../decide/roles.ts';
import type { MemberControl } from '../mysql/control.ts';
import { clientSessions, countThreads } from '../mysql/process-list.ts';
import { errnoOf } from '../mysql/session.ts';
import { behindWriteBarrier } from '../mysql/write-barrier.ts';
import { controlOf, type Context } from './context.ts';

/** How long clients may take to be gone once offline_mode is on, ms. */
const CLIENTS_GONE_MS = 2000;
/** offline_mode closes one session after the other, and waits for each one's thread, ms. */
const PER_SESSION_MS = 3;
const CLIENTS_LOOK_MS = 20;
/**
 * super_read_only waits for commits that hang, and for locked tables. After so long mysqld is
 * restarted instead, s.
 */
const READ_ONLY_S = 3;
/** How much later the answer may come, ms. */
const RESPONSE_MS = 1000;
/** lock_wait_timeout of the lock's session otherwise, s. */
const LOCK_WAIT_S = 5;
const ER_NO_SUCH_THREAD = 1094;
const ER_LOCK_WAIT_TIMEOUT = 1205;

/**
 * Closes a member that is or was a primary. The order matters:
 * 1. Clients are disconnected. Else those with a hung commit would be told OK by the next step.
 *    Privileged ones can reconnect, so a barrier keeps them from writing until the end.
 * 2. Its commits wait for acknowledgments no more.
 * 3. It becomes read-only. Only the statement's return proves that: the variable
 *    already reads 1 while it hangs.
 *
 * If a step hangs, mysqld is restarted, which is safe without clients.
 * @returns 'restarted' when that was needed: it comes back closed
 */
export async function demote(context: Context, name: string): Promise<'closed' | 'restarted'> {
  const control = controlOf(context, name);
  return behindWriteBarrier(control, context.clock, () => close(context, control));
}

/** Closes a member, and stops its receiver. It keeps its data and its relay log. */
export async function detach(context: Context, name: string): Promise<void> {
  await context.followings.get(name);
  await context.locks.of(name).take();
  if ((await demote(context, name)) === 'closed') await controlOf(context, name).stopReceiver();
}

async function close(context: Context, control: MemberControl): Promise<'closed' | 'restarted'> {
  const { clock, journal } = context;
  const { name } = control;
  const began = clock.now();
  await closeClients(context, control);
  try {
    await control.run('SET GLOBAL rpl_semi_sync_source_enabled = OFF');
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
 * Closes a primary whose commits do not hang, and that is not needed as a follower at once. So it
 * can become read-only first, which waits for commits in flight and proves that none hangs. The
 * switch of step 2, which takes mysqld a second, is left for later: `rejoin.ts` does it.
 */
export async function closeQuickly(
  context: Context,
  name: string,
): Promise<'closed' | 'restarted'> {
  const control = controlOf(context, name);
  await closeClients(context, control);
  return (await tryReadOnly(control)) ? 'closed' : demote(context, name);
}

/** @returns false if a commit or a locked table is still in the way after a second */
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
 * Returns only when no commit is under way. MySQL itself ends a wait that is too long: a statement
 * without an answer would cost the session, and this operator's lock with it.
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
 * Keeps clients out, and ends all sessions that exist, also those of accounts that may ignore
 * offline_mode. Later sessions are not waited for: mysqld refuses ordinary ones, and a privileged
 * client that reconnects at once would never be gone.
 */
export async function closeClients(
  { clock, watch }: Context,
  control: MemberControl,
): Promise<void> {
  const timeoutMs = CLIENTS_GONE_MS + PER_SESSION_MS * (await countThreads(control));
  await control.run(
    `SET GLOBAL offline_mode = ON, GLOBAL event_scheduler = OFF,
    GLOBAL performance_schema_show_processlist = OFF`,
    timeoutMs,
  );
  const until = clock.now() + timeoutMs + watch.graceMs(control.name);
  let newest: number | undefined;
  for (;;) {
    const sessions = await clientSessions(control);
    newest ??= Math.max(0, ...sessions.map(({ id }) => id));
    const left = sessions.filter(({ id }) => id <= (newest ?? 0));
    if (left.length === 0) return;
    if (clock.now() > until) {
      throw new Error(
        `${control.name}: ${left.length} client sessions are still connected ` +
          `${timeoutMs} ms after offline_mode = ON; KILL them or restart mysqld`,
      );
    }
    for (const { id } of left) await endSession(control, id);
    await clock.sleep(CLIENTS_LOOK_MS);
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
 * Stops writes on the only member that has data, and lets clients read there. Commits that hang
 * end without an answer, so that its data can be copied. First it records durably that it is the
 * last copy: if it is killed during the copy, it comes back closed, and would look like a primary
 * that was deposed long ago.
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
