import { setOf } from './built-ins.ts';
import { valueOf, type Outline } from './outline.ts';
import { REACHES, UNKNOWN_STATEMENT, type Form, type Reach, type Statement } from './statement.ts';

const LOCKING_OR_ENDING = setOf(
  'insert replace update delete load binlog call execute begin start commit rollback xa',
);
/**
 * Statements that neither use tables nor commit. `UNLOCK TABLES` does commit if the session holds
 * table locks. But this classification is used only after a failover, which no session with table
 * locks survives.
 */
const WITHOUT_TABLES = setOf('kill unlock');
const OFF = setOf('0 off false');

function namesTable({ head, length, words }: Outline): boolean {
  if (words.has('table') || words.has('tables') || words.has('update')) return true;
  if (!words.has('from')) return false;
  return length > head.length || head.some((one, at) => one === 'from' && head[at + 1] !== 'dual');
}

/**
 * Whether a query has a locking clause. `SHARE` counts only with FOR or LOCK, since it can also
 * name a column.
 */
const locksRows = ({ words }: Outline): boolean =>
  words.has('update') || (words.has('share') && (words.has('for') || words.has('lock')));

/** InnoDB locks the rows that a subquery of SET or DO reads, even without a locking clause. */
const hasLockingSubquery = (outline: Outline): boolean =>
  (outline.verb === 'set' || outline.verb === 'do') &&
  (outline.words.has('select') || outline.words.has('table')) &&
  namesTable(outline);

function mayEnableAutocommit({ head, length, names }: Outline): boolean {
  if (length > head.length) return names.has('autocommit');
  return head.some((token, at) => {
    const [operator = '', value = '', next = ','] = head.slice(at + 1, at + 4);
    const isOff = !value.startsWith('@') && OFF.has(valueOf(value)) && next === ',';
    return valueOf(token) === 'autocommit' && operator.endsWith('=') && !isOff;
  });
}

function reachOfSet(outline: Outline): Reach {
  if (mayEnableAutocommit(outline)) return namesTable(outline) ? 'commit' : 'autocommit';
  const isForNext = outline.head.some(
    (token, at, head) => token.startsWith('transaction_') && head[at - 1] === '@@',
  );
  // MySQL rejects SET TRANSACTION and `SET @@transaction_…` inside a transaction, so a client that
  // sends either statement believes that no transaction is open. Classify both as `tables`, so that
  // they are handled like a table read after a failover has aborted the transaction.
  return isForNext || outline.head[1] === 'transaction' || namesTable(outline)
    ? 'tables'
    : 'nothing';
}

/**
 * How far DDL or an `other` statement can affect the open transaction. When in doubt, assumes an
 * implicit commit.
 */
function reachOfOther({ verb, head, words, hasSecondTable }: Outline, form: Form): Reach {
  if (head[1] === 'temporary' && (verb === 'create' || verb === 'drop'))
    return words.has('from') || words.has('like') || hasSecondTable ? 'tables' : 'session';
  const isMisspelled = form.pin === UNKNOWN_STATEMENT && form.isReadOnly === true;
  const isRole = verb === 'set' && head[1] === 'role';
  return isMisspelled || isRole || form.preparations !== undefined || WITHOUT_TABLES.has(verb)
    ? 'session'
    : 'commit';
}

/**
 * Classifies what a statement can do to the open transaction, such as lock rows or commit (see
 * {@link REACHES}). Only the statement's text is considered, so the result can understate effects
 * that depend on stored programs or on earlier statements.
 */
export function reachOf(outline: Outline, form: Form): Reach {
  const { verb, words } = outline;
  if (outline.isUnreadable) return 'commit';
  if (form.isSavepoint === true || verb === 'show') return 'nothing';
  if (verb === 'xa' && outline.head[1] === 'recover') return 'tables';
  // Do not classify ROLLBACK AND CHAIN as ending the transaction. After a failover has aborted the
  // transaction, the gateway could then fail the statement without opening the chained transaction.
  // Clients ignore errors from a rollback, and would wrongly assume that a new transaction is open.
  if (verb === 'rollback' && form.kind === 'other' && words.has('chain')) return 'session';
  if (LOCKING_OR_ENDING.has(verb) || (form.isQuery === true && locksRows(outline))) return 'rows';
  if (hasLockingSubquery(outline)) return 'rows';
  if (form.kind === 'read') return namesTable(outline) ? 'tables' : 'nothing';
  return form.kind === 'set' ? reachOfSet(outline) : reachOfOther(outline, form);
}

export const widest = (...reaches: readonly Reach[]): Reach =>
  REACHES.findLast((reach) => reaches.includes(reach)) ?? 'nothing';

/**
 * Classifies what a query with two statements can do to the open transaction (see {@link REACHES}).
 * If either is a savepoint statement, the result is at least `session` (depends on the
 * transaction). A failover may have lost the savepoint. For a single statement, the gateway
 * replaces MySQL's resulting error with error 1213, but it cannot replace an error that follows
 * another statement's result.
 */
export const reachOfBoth = (first: Statement, second: Statement): Reach =>
  widest(
    first.reach,
    second.reach,
    first.isSavepoint === true || second.isSavepoint === true ? 'session' : 'nothing',
  );
