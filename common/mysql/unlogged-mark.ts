import { isSameLineage } from './lineage.ts';

/*
 * The mark is kept in SOURCE_SSL_CAPATH of the epoch channel, which never connects. That setting
 * is durable, is not replicated, can be written under super_read_only, and holds 511 characters.
 */

/**
 * A member's durable record that it may have data that is in no binary log. CLONE copies the mark
 * along with that data.
 */
export interface UnloggedMark {
  /**
   * - `held`: the member is not re-seeded until an administrator decides about its data.
   * - `keep`: an administrator chose to keep the data, and not all members have it yet.
   * - `discard`: an administrator allows the re-seed.
   * - `none`: there is nothing to resolve.
   */
  readonly state: 'none' | 'held' | 'keep' | 'discard';
  /** Completes the sentence "It may have data that the other members lack: …". */
  readonly cause: string;
  /** server_uuid of the member on which the data was written. */
  readonly origin: string;
  /** The time of the last replication bypass that this mark accounts for. */
  readonly seen: string;
  /**
   * Changes whenever an administrator keeps unlogged data; '' before the first time. Binary logs
   * cannot bring a member from one generation to another.
   */
  readonly generation: string;
}

/** The mark of a member that never had unlogged data. */
export const NO_MARK: UnloggedMark = {
  state: 'none',
  cause: '',
  origin: '',
  seen: '',
  generation: '',
};

/** The only cause of a mark that a clone does not inherit, since CLONE skips those rows. */
export const FOREIGN_ROWS = 'rows were found in tables that are not InnoDB';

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
