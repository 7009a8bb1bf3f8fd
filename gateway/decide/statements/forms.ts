import { sortsByHash } from '../schema/row-hash.ts';
import { setOf } from './built-ins.ts';
import { isUserVariable, valueOf, type Outline } from './outline.ts';
import { setForm } from './set-form.ts';
import { UNKNOWN_STATEMENT, type Form, type Insertion, type Use } from './statement.ts';

/*
 * The statement forms that the gateway recognizes. Any other statement pins its session: the
 * session can no longer move to another member.
 */

const READ: Form = { kind: 'read', isReadOnly: true };
const QUERY: Form = { ...READ, isQuery: true };
const SAVEPOINT: Form = { ...READ, isSavepoint: true };
const BEGIN: Form = { kind: 'begin', isReadOnly: true, locksTables: false };
const OTHER: Form = { kind: 'other' };
const OTHER_READ: Form = { kind: 'other', isReadOnly: true };
const STATEFUL: Form = { kind: 'other', leavesState: true };
const HIDDEN_SQL: Form = { ...STATEFUL, isReadOnly: true };
const UNKNOWN: Form = { kind: 'other', pin: UNKNOWN_STATEMENT };
/**
 * A statement with an unknown first keyword, probably a typo. It is classified as read-only, so
 * that even the gateway's read-only port forwards it and the client gets MySQL's syntax error. If
 * the statement is really a write, MySQL rejects it, because sessions on that port are read-only.
 */
const MISSPELLED: Form = { ...UNKNOWN, isReadOnly: true };

const PROGRAMS = ['function', 'procedure', 'trigger', 'event', 'view'] as const;
/** Object types whose DDL is atomic and replicated. */
const OBJECTS = setOf(`table tables index database schema user role ${PROGRAMS.join(' ')}`);
const MODIFIERS = setOf(`or replace algorithm = undefined merge temptable sql security definer
  invoker unique fulltext spatial ( )`);
/** The `GET DIAGNOSTICS` items that neither `SHOW WARNINGS` nor an error packet contains. */
const DETAILS = setOf(`class_origin subclass_origin constraint_catalog
  constraint_schema constraint_name catalog_name schema_name table_name column_name cursor_name`);

const integerOf = (token = ''): number | undefined =>
  /^#\d+$/.test(token) ? Number(valueOf(token)) : undefined;

function preparationForm({ verb, head }: Outline): Form {
  const isOpen = verb === 'prepare';
  const preparations = new Map([[valueOf(head[isOpen ? 1 : 2] ?? ''), isOpen]]);
  return { ...HIDDEN_SQL, preparations, neverCommits: true };
}

function insertForm({ verb, words, insert }: Outline): Form {
  let onDuplicate: Insertion['onDuplicate'] = 'error';
  if (verb === 'replace') onDuplicate = 'replace';
  else if (words.has('duplicate') && words.has('update')) onDuplicate = 'update';
  else if (words.has('ignore')) onDuplicate = 'ignore';
  const hasQuery = words.has('select') || words.has('table') || words.has('row');
  const firstColumn = insert?.firstColumn === undefined ? undefined : valueOf(insert.firstColumn);
  const beginsWithDefault = insert?.beginsWithDefault === true;
  return { kind: 'write', insertion: { onDuplicate, firstColumn, beginsWithDefault, hasQuery } };
}

/**
 * Returns a DDL statement's object type, such as `table`. Skips preceding clauses such as `DEFINER
 * = name@host`.
 */
export const objectOf = ({ head }: Outline): string | undefined =>
  head.find(
    (token, index) =>
      index > 0 && head[index - 1] !== '=' && !MODIFIERS.has(token) && !isUserVariable(token),
  );

function alterTableForm(outline: Outline, sql: Buffer): Form {
  const has = (...words: readonly string[]): boolean =>
    words.some((word) => outline.words.has(word));
  if (has('analyze', 'check', 'optimize', 'repair') && has('partition')) return OTHER;
  const isSorted = sortsByHash((word) => outline.names.has(word));
  if (!has('auto_increment', 'serial') || !has('add', 'modify', 'change') || isSorted)
    return { kind: 'ddl' };
  const tokens = outline.head[3] === '.' ? [2, 3, 4] : [2];
  return {
    kind: 'ddl',
    numberedTables: [Buffer.concat(tokens.map((index) => outline.sourceOf(sql, index)))],
  };
}

/** Whether a CREATE TABLE has a query that fills the table. */
export const hasRows = ({ words, hasSecondTable, calls }: Outline): boolean =>
  words.has('select') || hasSecondTable || calls.has('row');

function ddlForm(outline: Outline, sql: Buffer): Form {
  const { verb, words } = outline;
  const object = objectOf(outline) ?? '';
  // A query that fills the table can call a function that writes. MySQL rejects the START
  // TRANSACTION option for a temporary table, but commits the open transaction first.
  if (object === 'temporary')
    return { ...STATEFUL, neverCommits: !hasRows(outline) && !words.has('transaction') };
  if (object === 'prepare') return preparationForm(outline);
  if (!OBJECTS.has(object)) return UNKNOWN;
  const defines = PROGRAMS.find((program) => program === object);
  if (defines !== undefined && verb !== 'drop') return { kind: 'ddl', defines };
  // The `ddl` kind is only for statements that return a plain OK, so classify two statements as
  // `other`. A statement with RANDOM PASSWORD returns the generated passwords, and CREATE TABLE …
  // SELECT returns a row count.
  if (object === 'user' && words.has('random')) return OTHER;
  if (verb === 'create' && object === 'table' && hasRows(outline)) return OTHER;
  return verb === 'alter' && object === 'table' ? alterTableForm(outline, sql) : { kind: 'ddl' };
}

function endForm({ head }: Outline, kind: 'commit' | 'rollback'): Form {
  const options = head.slice(head[1] === 'work' ? 2 : 1);
  if (kind === 'rollback' && options[0] === 'to') return SAVEPOINT;
  const rest = options.slice(options.slice(0, 3).join() === 'and,no,chain' ? 3 : 0).join();
  if (rest === '' || rest === 'no,release') return { kind, isReadOnly: true };
  return rest === 'release' ? { kind, isReadOnly: true, releases: true } : OTHER_READ;
}

function showForm(outline: Outline): Form {
  const [, what, keyword, first, separator, second] = outline.head;
  const diagnostic = { ...READ, isDiagnostic: true };
  if (what === 'count') return { ...diagnostic, uses: ['warningCount'] };
  if (what !== 'warnings' && what !== 'errors') return READ;
  let [offset, limit]: (number | undefined)[] = [0, outline.length === 2 ? Infinity : undefined];
  if (keyword === 'limit' && outline.length === 4) limit = integerOf(first);
  if (keyword === 'limit' && outline.length === 6) {
    if (separator === ',') [offset, limit] = [integerOf(first), integerOf(second)];
    if (separator === 'offset') [limit, offset] = [integerOf(first), integerOf(second)];
  }
  const form: Form = { ...diagnostic, uses: ['conditions'] };
  if (offset === undefined || limit === undefined) return form;
  return { ...form, listing: { hasOnlyErrors: what === 'errors', offset, limit } };
}

function getDiagnosticsForm({ words }: Outline): Form {
  const uses: Use[] = [words.has('condition') ? 'conditions' : 'warningCount'];
  if (words.has('row_count')) uses.push('rowCount');
  if (words.has('returned_sqlstate')) uses.push('sqlState');
  if (!words.isDisjointFrom(DETAILS)) uses.push('conditionDetails');
  return { ...READ, leavesState: true, isDiagnostic: true, uses };
}

function killForm({ head, length }: Outline): Form {
  const position = head[1] === 'query' || head[1] === 'connection' ? 2 : 1;
  const id = length === position + 1 ? integerOf(head[position]) : undefined;
  return { ...OTHER, kill: { scope: head[1] === 'query' ? 'QUERY' : 'CONNECTION', id } };
}

function startForm(outline: Outline): Form {
  if (outline.head[1] !== 'transaction') return UNKNOWN;
  // Do not treat WITH CONSISTENT SNAPSHOT as a plain BEGIN. The client relies on the time of the
  // snapshot, which a replay after a failover cannot reproduce.
  return outline.words.has('snapshot') ? { ...BEGIN, kind: 'other' } : BEGIN;
}

/**
 * The classification of a statement that locks tables. While tables are locked, the gateway cannot
 * track all changes to the session's state, so it queries that state after the tables are unlocked.
 */
const LOCK_TABLES: Form = { ...STATEFUL, locksTables: true };

type Rule = Form | ((outline: Outline, sql: Buffer) => Form);

const RULES: readonly (readonly [verbs: string, rule: Rule])[] = [
  ['select with table values', QUERY],
  ['do desc describe explain checksum help signal', READ],
  ['show', showForm],
  ['get', getDiagnosticsForm],
  ['insert replace', insertForm],
  ['update delete', { kind: 'write' }],
  ['begin', BEGIN],
  ['start', startForm],
  ['commit', (outline) => endForm(outline, 'commit')],
  ['rollback', (outline) => endForm(outline, 'rollback')],
  ['savepoint release', SAVEPOINT],
  ['set', setForm],
  ['use', { kind: 'set', isReadOnly: true }],
  ['create alter drop rename', ddlForm],
  ['truncate', { kind: 'ddl' }],
  ['grant revoke analyze optimize repair load', OTHER],
  ['check', OTHER_READ],
  ['kill', killForm],
  [
    'unlock',
    ({ head }) => (head[1] === 'instance' ? OTHER : { ...OTHER_READ, locksTables: false }),
  ],
  ['lock', ({ head }) => (head[1] === 'instance' ? STATEFUL : LOCK_TABLES)],
  ['flush', ({ words }) => (words.has('lock') || words.has('export') ? LOCK_TABLES : OTHER)],
  ['call', HIDDEN_SQL],
  ['prepare deallocate', preparationForm],
  ['execute', { ...HIDDEN_SQL, uses: ['lastInsertId'] }],
  ['handler', { ...OTHER_READ, pin: 'HANDLER' }],
  ['xa', { ...OTHER, pin: 'XA' }],
  ['binlog cache change clone import install purge reset restart shutdown stop uninstall', UNKNOWN],
  // These keywords are valid only inside the definition of a stored program.
  ['end declare if else elseif case when while repeat until loop leave iterate', OTHER],
  ['return open fetch close resignal', OTHER],
];

const BY_VERB = new Map(
  RULES.flatMap(([verbs, rule]) => verbs.split(' ').map((verb) => [verb, rule] as const)),
);

/**
 * Classifies a statement by its syntax, starting from its first keyword.
 * @param sql the query text, to which the offsets in `outline` refer
 */
export function formOf(outline: Outline, sql: Buffer): Form {
  if (outline.length === 0) return READ;
  const rule = BY_VERB.get(outline.verb) ?? MISSPELLED;
  const form = typeof rule === 'function' ? rule(outline, sql) : rule;
  if (!outline.isUnreadable) return form;
  return { ...UNKNOWN, pin: form.pin ?? UNKNOWN_STATEMENT, isReadOnly: form.isReadOnly === true };
}
