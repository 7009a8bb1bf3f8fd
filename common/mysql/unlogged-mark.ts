import { EPOCH_CHANNEL } from '../names.ts';
import { isSameLineage } from './lineage.ts';

/*
 * Stores a member's mark: the record that the member may have data that bypassed the binlog. The
 * mark is kept in SOURCE_SSL_CAPATH of an unused replication channel. That setting is durable, is
 * not replicated, can be written under super_read_only, and holds 511 characters.
 */

/**
 * A durable record on a member, which says that the member may have data that is in no binary log.
 * CLONE copies this record along with the data.
 */
export interface UnloggedMark {
  /**
   * What happens to the member's unlogged data.
   * - `held`: the member is not re-seeded until an administrator decides.
   * - `keep`: an administrator chose to keep the data, and not all members have the data yet.
   * - `discard`: an administrator allows the re-seed.
   * - `differs`: a comparison has found other rows than the primary's. The member is re-seeded.
   * - `none`: there is nothing to resolve.
   */
  readonly state: 'none' | 'held' | 'keep' | 'discard' | 'differs';
  /** Completes the sentence "It may have data that the other members lack: …". */
  readonly cause: string;
  /** server_uuid of the member on which the data was written. */
  readonly origin: string;
  /**
   * The time of the latest binlog bypass (such as `SET sql_log_bin = 0`) that this record covers.
   */
  readonly seen: string;
  /**
   * An ID that changes whenever an administrator runs `holdfast data keep` to keep data that is in
   * no binary log. It is initially empty. Members with different IDs differ in data that
   * replication cannot transfer.
   */
  readonly generation: string;
  /**
   * When a replica was last found to differ from this member, in ISO 8601 format. An older full
   * backup may have that replica's rows.
   */
  readonly differedAt?: string;
}

/** The mark of a member that never had unlogged data. */
export const NO_MARK: UnloggedMark = {
  state: 'none',
  cause: '',
  origin: '',
  seen: '',
  generation: '',
};

/**
 * The `cause` for a member with rows in non-InnoDB tables. Unlike other causes, it does not carry
 * over to a clone of the member, because CLONE skips those rows.
 */
export const FOREIGN_ROWS = 'rows were found in tables that are not InnoDB';

/** A subquery for the text that {@link readMark} parses. */
export const STORED_MARK = `(SELECT SSL_CA_PATH FROM performance_schema.replication_connection_configuration
    WHERE CHANNEL_NAME = '${EPOCH_CHANNEL}')`;

const STATES: readonly UnloggedMark['state'][] = ['none', 'held', 'keep', 'discard', 'differs'];
const SEPARATOR = '|';
const CAUSE_LENGTH = 300;

/** Durably records on a member whether that member may have data that bypassed the binlog. */
export async function writeMark(
  control: { readonly writePromise: (setting: string) => Promise<unknown> },
  { state, origin, seen, generation, cause, differedAt }: UnloggedMark,
): Promise<void> {
  // Sanitize the cause, because it includes an account name, which may contain any character.
  const plain = cause.replaceAll(/[^\w @.,:%()-]/g, '_').slice(0, CAUSE_LENGTH);
  const text = [state, origin, seen, generation, plain].concat(differedAt ?? []).join(SEPARATOR);
  await control.writePromise(`SOURCE_SSL_CAPATH = '${text}'`);
}

/**
 * Parses a mark that {@link writeMark} stored on this member, or on the donor it was cloned from.
 * @param isGivenUp whether the member is marked for a re-seed, which a completed CLONE undoes
 */
export function readMark(text: string, serverUuid: string, isGivenUp = false): UnloggedMark {
  if (text === '') return NO_MARK;
  const [stored, origin = '', seen = '', generation = '', cause = '', differedAt] =
    text.split(SEPARATOR);
  const state = STATES.find((one) => one === stored) ?? 'held';
  const mark = { state, origin, seen, generation, cause, ...(differedAt && { differedAt }) };
  // A member that restarts after a failed CLONE has a new server UUID, but still its own mark.
  const isOwn = isSameLineage(origin, serverUuid) || (state === 'discard' && isGivenUp);
  if (isOwn) return { ...mark, origin: serverUuid };
  // The mark was copied from another member by CLONE. Drop its timestamp, which is from that
  // member's clock.
  const copy = { ...mark, seen: '' };
  if (state === 'none' || state === 'keep' || state === 'differs') return copy;
  // Clear the mark if its cause was non-InnoDB rows on the donor, because CLONE does not copy those
  // rows. Otherwise set the state to `held`, which protects the data until an administrator
  // decides. Even `discard` becomes `held`, because the administrator agreed to wipe only the
  // donor.
  return { ...copy, state: cause === FOREIGN_ROWS ? 'none' : 'held' };
}
