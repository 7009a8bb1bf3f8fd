import { SessionEnded } from '../errors.ts';
import { CLEAR_INSERT_ID } from '../procedures.ts';
import { queryPacket } from '../protocol/packets.ts';
import { firstRow } from '../protocol/response.ts';
import type { Link } from './link.ts';
import type { SessionState } from './state.ts';
import { Digest, type LoggedCommand } from './transaction-log.ts';

/**
 * Restores a session on a new connection.
 * @param entries those that will be replayed
 * @throws ServerError, ConnectionLost
 */
export async function restore(
  { backend }: Link,
  state: SessionState,
  entries: readonly LoggedCommand[] = [],
): Promise<void> {
  const forcesIds = entries.some(({ insertId }) => insertId !== 0n);
  const statements = [...(forcesIds ? [`CALL ${CLEAR_INSERT_ID}()`] : []), ...state.restoration()];
  backend.send(statements.map(queryPacket));
  for (const _ of statements) await backend.succeeded();
}

/**
 * Runs a command again.
 * @returns whether the client would have received the same bytes
 * @throws ServerError, ConnectionLost, SessionEnded
 */
export async function repeats(
  link: Link,
  state: SessionState,
  { command, digest: expected, insertId }: LoggedCommand,
): Promise<boolean> {
  const digest = new Digest();
  const response = await link.exchange(command, state, {
    before: insertId === 0n ? [] : [queryPacket(`SET insert_id = ${insertId}`)],
    sink: (packets) => void digest.add(packets),
  });
  if (response.tracked.gtid !== undefined) throw new SessionEnded('a replayed statement committed');
  state.status = response.status;
  // A trigger can take another branch this time.
  if (response.tracked.hasChanged === true && command.statement?.kind !== 'begin')
    state.pinTo('a user variable or a temporary table');
  if (command.prepared?.isClosed === true) command.prepared.close();
  return digest.add(response.packets).value() === expected;
}

/** A forced ID is still pending if the statement had an explicit one. */
async function clearInsertId({ backend }: Link): Promise<void> {
  if (firstRow(await backend.query('SELECT @@insert_id LIMIT 1'))[0] !== '0')
    await backend.query(`CALL ${CLEAR_INSERT_ID}()`);
}

/** {@link clearInsertId} would overwrite what such a command reads. */
const readsPrevious = (entry: LoggedCommand | undefined): boolean =>
  entry?.command.statement?.kind === 'read' && entry.command.statement.uses.length > 0;

/**
 * Replays an open transaction, and rolls it back at the first difference.
 * @returns whether it is open again
 * @throws as {@link repeats}
 */
export async function replay(
  link: Link,
  state: SessionState,
  entries: readonly LoggedCommand[],
): Promise<boolean> {
  let hasForcedId = false;
  for (const [index, entry] of entries.entries()) {
    const isSame = await repeats(link, state, entry);
    hasForcedId ||= entry.insertId !== 0n;
    if (hasForcedId && !(isSame && readsPrevious(entries[index + 1]))) {
      await clearInsertId(link);
      hasForcedId = false;
    }
    if (isSame) continue;
    await link.backend.query('ROLLBACK');
    return false;
  }
  return true;
}
