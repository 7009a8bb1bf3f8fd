import type { GtidSet } from '../../../common/gtid/set.ts';
import { counted } from '../../diagnose/text.ts';

/** A client session that is writing, or has uncommitted changes. */
export interface Writer {
  /** The connection ID. */
  readonly session: number;
  /** `user@host`, safe to print. */
  readonly account: string;
  /** The leading keywords of its statement, since the rest may contain secrets. */
  readonly statement: string | null;
  /** `waiting` is a wait for a lock. */
  readonly activity: 'running' | 'waiting' | 'idle' | 'committing' | 'rolling back';
  /** The age of its transaction or statement, whichever is older. */
  readonly seconds: number;
  /** The age of its statement. */
  readonly statementSeconds: number;
  /** Undefined if InnoDB's list of transactions is unreadable. It falls during a rollback. */
  readonly rowsModified: number | undefined;
  /** It is in a statement that writes. `super_read_only` waits for that, and for its rollback. */
  readonly blocksReadOnly: boolean;
}

/** What a planned change of the primary knows of that primary's writers. */
export interface WriterCheck {
  /** The long writers, largest first. Undefined until there is a recent sample. */
  readonly long: readonly Writer[] | undefined;
  /**
   * What the primary had committed when the change was requested, or when a long writer last ended.
   * Any of it may be large, so the successor must apply it before writes pause.
   */
  readonly committed: GtidSet;
  /** How long the change has been pending, ms. */
  readonly waitedMs: number;
}

/** This many rows take some tenths of a second to roll back, or to apply on a replica. */
const MANY_ROWS = 10_000;
/** MySQL counts the boundaries of seconds, so this means more than one second. */
const LONG_SECONDS = 2;
/**
 * How long a primary that is about to be stopped waits for its long writers, ms. The pod's preStop
 * hook keeps mysqld running for 20 s, which must also cover the switchover.
 */
export const LEAVING_WAIT_MS = 10_000;

/** Whether ending this session, or replicating its commit, could hold up a switchover. */
export const isLong = (writer: Writer): boolean =>
  (writer.rowsModified ?? 0) >= MANY_ROWS ||
  (writer.blocksReadOnly &&
    writer.statementSeconds >= LONG_SECONDS &&
    (writer.activity === 'running' || writer.activity === 'rolling back'));

/**
 * Returns the long writers. One stays long until it ends: ALTER TABLE finally waits for a metadata
 * lock, and the commit of a few large rows can take seconds.
 * @param before the long writers of the previous sample
 */
export const longAmong = (
  writers: readonly Writer[],
  before: readonly Writer[] = [],
): readonly Writer[] =>
  writers.filter(
    (writer) =>
      isLong(writer) ||
      (writer.seconds >= LONG_SECONDS && before.some(({ session }) => session === writer.session)),
  );

/**
 * Whether a killed session delays `super_read_only` because it has changes to undo. A session that
 * hangs for another reason, such as a missing acknowledgment, does not count.
 */
export const isUndoing = (writer: Writer): boolean =>
  writer.blocksReadOnly &&
  writer.activity !== 'committing' &&
  (writer.activity === 'rolling back' || (isLong(writer) && writer.rowsModified !== 0));

/** Names the first writer: `session 42 (app@10.0.0.7, running INSERT, 25 s old, 9 rows modified)`. */
export function describeWriters([first, ...others]: readonly Writer[]): string {
  if (first === undefined) return 'no session';
  const { session, account, statement, activity, seconds, rowsModified = 0 } = first;
  const doing = {
    running: `running ${statement ?? 'a statement'}`,
    waiting: `waiting in ${statement ?? 'a statement'}`,
    idle: 'idle in a transaction',
    committing: 'committing',
    'rolling back': 'rolling back',
  }[activity];
  const rows = activity === 'rolling back' ? 'left' : 'modified';
  const facts = [account, doing, `${seconds} s old`];
  if (rowsModified > 0) facts.push(`${counted(rowsModified, 'row')} ${rows}`);
  const more = others.length === 0 ? '' : ` and ${counted(others.length, 'other session')}`;
  return `session ${session} (${facts.join(', ')})${more}`;
}
