import { contains, EMPTY_GTID_SET, parseGtidSet } from '../../../common/gtid/set.ts';
import type { Catalog } from '../../decide/schema/programs.ts';
import type { Statement } from '../../decide/statements/statement.ts';
import { SessionEnded } from '../../errors.ts';
import { STATUS } from '../../protocol/constants.ts';
import type { Runner } from '../commands/runner.ts';
import type { Link } from '../connection/link.ts';
import type { Recorder } from '../transaction/recorder.ts';

/*
 * Recovers sessions whose commits have no GTID tag. The gateway normally gives each session its own
 * tag, and looks for that tag on the new primary to learn whether the session's last command
 * committed. Without a tag, that check is impossible.
 */

/** A session at the moment when its connection to the MySQL member was lost. */
export interface Interrupted {
  readonly runner: Pick<Runner, 'inFlight' | 'isWrapping'>;
  readonly recorder: Pick<Recorder, 'state' | 'log'>;
  /** The stored programs, as listed after the member was lost. */
  readonly catalog: Catalog;
}

const mayWrite = (statement: Statement, { catalog, recorder }: Interrupted): boolean =>
  statement.isReadOnly !== true || catalog.writesFor(statement, recorder.state.schema);

/** Whether the open transaction may have anything to commit. */
function hasChanges(session: Interrupted): boolean {
  const { state, log } = session.recorder;
  if (!state.isInTransaction) return false;
  if (log.state !== 'replayable') return true;
  return log.entries.some(({ statement }) => mayWrite(statement, session));
}

/** Whether the command in flight can commit before the gateway has its response. */
export function mayHaveCommitted(statement: Statement | undefined, session: Interrupted): boolean {
  const { inFlight, isWrapping } = session.runner;
  if (isWrapping) return inFlight !== 'statement';
  if (inFlight === 'nothing' || statement === undefined) return false;
  const { kind, names } = statement;
  if (kind === 'rollback') return false;
  if (kind === 'commit' || kind === 'begin') return hasChanges(session);
  if ((kind === 'set' || kind === 'batch') && names.has('autocommit'))
    return hasChanges(session) || mayWrite(statement, session);
  if (kind !== 'read' && kind !== 'write' && kind !== 'batch' && kind !== 'set') return true;
  const { status, isInTransaction } = session.recorder.state;
  return !isInTransaction && (status & STATUS.autocommit) !== 0 && mayWrite(statement, session);
}

const isUntagged = ({ entry }: Link): boolean => entry.isWriter && entry.tag === '';

/** @throws SessionEnded if the session has no GTID tag, and its command may have committed */
export function checkUntaggedCommand(link: Link, session: Interrupted): void {
  if (isUntagged(link) && mayHaveCommitted(link.started, session))
    throw new SessionEnded(
      'a statement may have committed, which cannot be checked with mysql.binlogCompatibility',
      'response_lost',
    );
}

/**
 * Checks whether a read-write session can continue after a failover, when no GTID tag identifies
 * the session's commits. There are two conditions: the interrupted command cannot have committed,
 * and the new primary has the session's last commit.
 * @throws SessionEnded if either condition fails
 */
export function checkUntagged(old: Link, next: Link, session: Interrupted): void {
  if (!isUntagged(old) || old.entry.epoch === next.entry.epoch) return;
  checkUntaggedCommand(old, session);
  const { lastUntagged } = old.commits;
  if (lastUntagged === undefined) return;
  if (!contains(next.entry.tagPool?.survey.executed ?? EMPTY_GTID_SET, parseGtidSet(lastUntagged)))
    throw new SessionEnded('a forced failover has lost commits of the session');
}
