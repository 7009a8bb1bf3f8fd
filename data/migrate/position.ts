import { contains, parseGtidSet } from '../../common/gtid/set.ts';
import { Broken } from './errors.ts';
import type { MigrationSession } from './session.ts';

/** A point between two transactions in the origin's binary log. Compare with {@link hasReached}. */
export type MigrationPosition = GtidPosition | FilePosition;

export interface GtidPosition {
  readonly kind: 'gtid';
  readonly executed: string;
  /**
   * The GTID and commit time of the latest transaction in `executed`. If the server later reports
   * another commit time for this GTID, the server has lost the transaction and reused the GTID.
   */
  readonly last?: { readonly gtid: string; readonly committedAt: number };
}

export interface FilePosition {
  readonly kind: 'file';
  readonly uuid: string;
  readonly file: string;
  readonly offset: number;
  /**
   * A time at which the binary log file existed, in Unix seconds on its server's clock. Used to
   * detect a newer file that got the same name after a binary log reset.
   */
  readonly existedAt?: number;
}

/** Returns the position of the end of a server's binary log. */
export async function currentPosition(session: MigrationSession): Promise<MigrationPosition> {
  const [{ mode, executed = '', uuid = '', version = '' } = {}] = await session.query(`SELECT
    @@gtid_mode AS mode, @@global.gtid_executed AS executed, @@server_uuid AS uuid, @@version AS version`);
  if (mode === 'ON') return { kind: 'gtid', executed: executed.replaceAll('\n', '') };
  const [status] = await session.query<{ File: string; Position: string }>(
    /^8\.[01]\./.test(version) ? 'SHOW MASTER STATUS' : 'SHOW BINARY LOG STATUS',
  );
  if (status === undefined) throw new Broken('The source has no binary log. Enable log_bin.');
  const existedAt = Number(await session.value('SELECT UNIX_TIMESTAMP()'));
  return { kind: 'file', uuid, file: status.File, offset: Number(status.Position), existedAt };
}

const fileNumber = (file: string): number => Number(file.split('.').at(-1));

/**
 * Whether `position` includes all transactions before `goal`.
 * @throws Broken if the positions are not comparable
 */
export function hasReached(position: MigrationPosition, goal: MigrationPosition): boolean {
  if (position.kind === 'gtid' && goal.kind === 'gtid')
    return contains(parseGtidSet(position.executed), parseGtidSet(goal.executed));
  if (position.kind !== 'file' || goal.kind !== 'file')
    throw new Broken('The gtid_mode of the source has changed since the copy began.');
  if (position.uuid !== goal.uuid)
    throw new Broken('The source has another server_uuid now, and no GTIDs to continue from.');
  return (fileNumber(position.file) - fileNumber(goal.file) || position.offset - goal.offset) >= 0;
}
