import { isSameLineage } from '../../common/mysql/lineage.ts';
import type { UnloggedMark } from '../decide/inspection.ts';
import { FOREIGN_ROWS, NO_MARK } from '../decide/unlogged.ts';

/*
 * The mark is kept in SOURCE_SSL_CAPATH of the epoch channel, which never connects. That setting
 * is durable, is not replicated, can be written under super_read_only, and holds 511 characters.
 */

const STATES: readonly UnloggedMark['state'][] = ['none', 'held', 'keep', 'discard'];
const SEPARATOR = '|';
const CAUSE_LENGTH = 300;

/** Stores a member's mark. */
export async function writeMark(
  control: { readonly writePromise: (setting: string) => Promise<unknown> },
  { state, origin, seen, generation, cause }: UnloggedMark,
): Promise<void> {
  // Sanitize the cause, because it includes an account name, which may contain any character.
  const plain = cause.replaceAll(/[^\w @.,:%()-]/g, '_').slice(0, CAUSE_LENGTH);
  const text = [state, origin, seen, generation, plain].join(SEPARATOR);
  await control.writePromise(`SOURCE_SSL_CAPATH = '${text}'`);
}

/**
 * Parses a mark that {@link writeMark} stored on this member, or on the donor it was cloned from.
 */
export function readMark(text: string, serverUuid: string): UnloggedMark {
  if (text === '') return NO_MARK;
  const [stored, origin = '', seen = '', generation = '', cause = ''] = text.split(SEPARATOR);
  const state = STATES.find((one) => one === stored) ?? 'held';
  const mark = { state, origin, seen, generation, cause };
  if (isSameLineage(origin, serverUuid)) return { ...mark, origin: serverUuid };
  // The mark was cloned. Drop its timestamp, which is from the donor's clock.
  const copy = { ...mark, seen: '' };
  if (state === 'none' || state === 'keep') return copy;
  // CLONE does not copy non-InnoDB rows, so that cause does not apply here. Any other mark becomes
  // `held`, because a permission to discard covered only the donor's data.
  return { ...copy, state: cause === FOREIGN_ROWS ? 'none' : 'held' };
}
