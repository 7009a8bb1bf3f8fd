import type { Handler, ModelMember } from '../model.ts';
import { Violation } from '../violation.ts';

/** The members with a full disk, and the time at which each became full. */
export const fullDisks = new WeakMap<ModelMember, number>();

export const TABLE_FULL = 'The table is full';

const NO_SPACE = {
  errno: 3,
  message: "Error writing file 'tmp/MYfd=22' (OS errno 28 - No space left on device)",
};

/** Handles the query that writes a temporary file. */
export const checkFiles: Handler = ({ member }, _, { done }) =>
  done(fullDisks.has(member) ? NO_SPACE : { rows: [] });

/**
 * The simulation tolerates a CLONE onto a full disk if the disk filled up less than this long ago.
 * The operator's free space check may have passed just before the disk filled up.
 */
const NOTICED_MS = 1000;

/**
 * Fails if a CLONE starts on a full disk, because CLONE drops the data before it checks for space.
 */
export function checkRoom(member: ModelMember): void {
  const fullMs = member.system.timeline.now - (fullDisks.get(member) ?? Infinity);
  if (fullMs > NOTICED_MS && member.disk.row !== undefined)
    throw new Violation('no clone without room', `${member.name} is erased on a full disk`);
}
