import { EVICTED_LOCK } from '../../common/names.ts';
import { errnoOf, type AdminSession } from '../mysql/session.ts';

const DEADLINE_MS = 5000;
const ER_NO_SUCH_THREAD = 1094;

/**
 * Kills sessions. It first marks each with a named lock, from which a gateway learns that its client
 * may stay connected. KILL QUERY would not do, because it leaves a transaction's locks in place.
 * @param session the session that saw the IDs, so that they cannot be from before a restart
 * @throws DeadlineError or SessionError
 */
export async function evict(session: AdminSession, ids: readonly number[]): Promise<void> {
  const marks = ids.map((id) => `GET_LOCK('${EVICTED_LOCK}${id}', 0)`);
  await session.query(`DO ${marks.join()}`, DEADLINE_MS);
  for (const id of ids)
    await session.query(`KILL ${id}`, DEADLINE_MS).catch((error: unknown) => {
      if (errnoOf(error) !== ER_NO_SUCH_THREAD) throw error;
    });
}

/**
 * Removes the marks that {@link evict} has set in this session.
 * @throws DeadlineError or SessionError
 */
export async function unmark(session: AdminSession, ids: readonly number[]): Promise<void> {
  const marks = ids.map((id) => `RELEASE_LOCK('${EVICTED_LOCK}${id}')`);
  await session.query(`DO ${marks.join()}`, DEADLINE_MS);
}
