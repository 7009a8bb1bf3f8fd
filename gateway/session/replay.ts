import { SessionEnded } from '../errors.ts';
import { CLEAR_INSERT_ID } from '../procedures.ts';
import { queryPacket } from '../protocol/packets.ts';
import { firstRow } from '../protocol/response.ts';
import type { Link } from './link.ts';
import type { SessionState } from './state.ts';
import { Digest, type LoggedCommand } from './transaction-log.ts';

/** Restores a session on a new connection. @throws ServerError, ConnectionLost */
export async function restore({ backend }: Link, state: SessionState): Promise<void> {
  const statements = state.restoration();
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
  const { backend } = link;
  const digest = new Digest();
  const response = await link.exchange(command, state, {
    before: insertId === 0n ? [] : [queryPacket(`SET insert_id = ${insertId}`)],
    sink: (packets) => void digest.add(packets),
  });
  if (response.tracked.gtid !== undefined) throw new SessionEnded('a replayed statement committed');
  state.status = response.status;
  if (command.prepared?.isClosed === true) command.prepared.close();
  // The reported ID was an explicit one.
  if (insertId !== 0n && firstRow(await backend.query('SELECT @@insert_id LIMIT 1'))[0] !== '0')
    await backend.query(`CALL ${CLEAR_INSERT_ID}()`);
  return digest.add(response.packets).value() === expected;
}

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
  for (const entry of entries) {
    if (await repeats(link, state, entry)) continue;
    await link.backend.query('ROLLBACK');
    return false;
  }
  return true;
}
