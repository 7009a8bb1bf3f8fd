import type { Token } from '../../../common/sql/dump-tokens.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import { type Statement, wordsOf } from '../ddl/statement.ts';

/*
 * A write that is logged as a statement cannot be applied exactly, but it can be skipped if it has
 * changed no migrated table. This file decides what the log event alone shows, and prove-harmless.ts checks
 * the rest against the servers' catalogs.
 */

/** The objects through which a statement could have changed a migrated table. */
export interface Reach {
  readonly target: Named;
  /** The only table that the statement reads besides its target, if any. */
  readonly read: Named | undefined;
  /** Each name that precedes a parenthesis, and so could be a stored function. */
  readonly calls: readonly string[];
}

export interface StatementWrite {
  readonly kind: 'statement';
  readonly statement: Statement;
  /** The database of the target, or else all that the statement used, for messages. */
  readonly databases: readonly string[];
  /** Undefined if the event itself proves that the statement used no migrated table. */
  readonly reach: Reach | undefined;
}

export const NOT_ROWS = 'it was logged as a statement. Set binlog_format = ROW for every session';

/** The words of a single-table statement that precede its target, and those that can follow it. */
const FORMS: readonly (readonly [before: RegExp, after: RegExp])[] = [
  [
    /^(?:INSERT|REPLACE)(?: (?:LOW_PRIORITY|HIGH_PRIORITY|DELAYED|IGNORE|INTO))*(?= )/,
    /^(?:\(|VALUES?|SET|SELECT)$/,
  ],
  [/^UPDATE(?: (?:LOW_PRIORITY|IGNORE))*(?= )/, /^SET$/],
  [/^DELETE(?: (?:LOW_PRIORITY|QUICK|IGNORE))* FROM(?= )/, /^(?:WHERE|ORDER|LIMIT|)$/],
];
/** What can follow the only table of a FROM clause: an index hint, and then another clause. */
const AFTER_TABLE = /^(?:(?:FORCE|USE) INDEX \( \S+ \) ?)?(?:$|(?:WHERE|GROUP|ORDER|LIMIT) )/;

const afterName = (tokens: readonly Token[]): readonly Token[] =>
  tokens.slice(tokens[1]?.word === '.' ? 3 : 1);

/** Parses a statement that writes one table and reads at most one other. Undefined for any other. */
function reachOf(statement: Statement, tokens: readonly Token[]): Reach | undefined {
  const start = wordsOf(tokens.slice(0, 6));
  const form = FORMS.find(([before]) => before.test(start));
  if (form === undefined || statement.isAmbiguous) return undefined;
  const [before, after] = form;
  const named = tokens.slice(before.exec(start)?.[0].split(' ').length);
  const rest = afterName(named);
  if (!after.test(wordsOf(rest.slice(0, 1)))) return undefined;

  const [from, ...others] = rest.filter(({ word }) => /^(?:FROM|TABLE|WITH)$/.test(word));
  if (others.length > 0 || (from && (from.word !== 'FROM' || from.depth > 0))) return undefined;
  const source = from && rest.slice(rest.indexOf(from) + 1);
  if (source && !AFTER_TABLE.test(wordsOf(afterName(source).slice(0, 8)))) return undefined;
  if (rest.some(({ word }, at) => word === '.' && rest[at + 2]?.word === '(')) return undefined;
  const calls = rest.filter((_, at) => rest[at + 1]?.word === '(');
  return {
    target: statement.nameIn(named),
    read: source && statement.nameIn(source),
    calls: [...new Set(calls.map((token) => statement.nameOf(token)))],
  };
}

/**
 * Reads a write that was logged as a statement.
 * @throws Broken if it may have changed a migrated table, whatever the catalogs show
 */
export function readWrite(statement: Statement): StatementWrite {
  // MySQL lists the database of every table that the statement reads or writes, also through views,
  // triggers and functions. If a foreign key references one of them, the list is empty or has ''.
  const used = statement.query.changedDatabases;
  if (used.length > 0 && used.every((name) => name !== '' && !statement.isSelected(name))) {
    const target = used.length > 1 ? reachOf(statement, statement.rest())?.target : undefined;
    return {
      kind: 'statement',
      statement,
      databases: target ? [target.database] : used,
      reach: undefined,
    };
  }
  const reach = reachOf(statement, statement.rest());
  if (reach === undefined || statement.isSelected(reach.target.database))
    statement.refuse(NOT_ROWS);
  return { kind: 'statement', statement, databases: [reach.target.database], reach };
}
