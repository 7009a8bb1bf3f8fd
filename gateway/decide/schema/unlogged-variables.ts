import { TO_TIME } from '../../../common/mysql/time-conversions.ts';
import { DEFAULT_DIALECT, Tokenizer, type Dialect } from '../../../common/sql/tokenizer.ts';
import { hasRows, objectOf } from '../statements/forms.ts';
import { BEFORE_EXPRESSION, Outline, textOf, valueOf } from '../statements/outline.ts';

/** A part of a definition whose result depends on a session variable, or that replicas may not support. */
export type Feature =
  | 'week'
  | 'division'
  | 'aes'
  | 'locale'
  | 'subtraction'
  | 'mode'
  | 'programMode'
  | 'zone'
  | 'fulltext'
  | 'search';

/** The flag of `sql_mode` that counts as a variable of its own, with the values ON and OFF. */
export const SIGNED_SUBTRACTION = 'no_unsigned_subtraction';

/** The flags of `sql_mode` that change what an expression reads from a valid value. */
export const VALUE_MODES = ['PAD_CHAR_TO_FULL_LENGTH', 'TIME_TRUNCATE_FRACTIONAL'];
/** Those flags count as one more variable, whose value lists the ones that are set. */
export const VALUE_MODE = 'value_modes';
export const valueModesIn = (sqlMode: string): string =>
  VALUE_MODES.filter((flag) => sqlMode.includes(flag)).join();

/** The variables that stand for flags of `sql_mode`, and that MySQL does not have. */
export const OF_SQL_MODE: ReadonlySet<string> = new Set([SIGNED_SUBTRACTION, VALUE_MODE]);

/** The session variables for which replicas use the global value, or that of another session. */
export const UNLOGGED_VARIABLES: ReadonlyMap<string, Feature> = new Map([
  ['default_week_format', 'week'],
  ['div_precision_increment', 'division'],
  ['block_encryption_mode', 'aes'],
  ['lc_time_names', 'locale'],
  [SIGNED_SUBTRACTION, 'subtraction'],
  [VALUE_MODE, 'mode'],
  ['innodb_ft_enable_stopword', 'fulltext'],
  ['innodb_ft_user_stopword_table', 'fulltext'],
]);

/** The ways in which one statement can depend on those variables. */
export interface Exposure {
  /**
   * The features that the statement adds to a table or view. `zone` counts only if the statement also
   * fills the table, and is a guess, because its query can add columns of any type.
   */
  readonly defines: readonly Feature[];
  /** The features that the statement may evaluate, if a table that it names has them. */
  readonly evaluates: readonly Feature[];
  readonly names: ReadonlySet<string>;
}

/**
 * MySQL resolves a table's expressions when a statement opens it. The cached table keeps that
 * session's settings for these features, and uses them for later writes by any session.
 */
export const OPENED: readonly Feature[] = ['division', 'locale', 'subtraction'];
/** A write evaluates expressions, but uses the stopwords with which the index was built. */
export const EXPRESSIONS: readonly Feature[] = [...OPENED, 'week', 'aes', 'mode'];
export const ALL_FEATURES: readonly Feature[] = [...EXPRESSIONS, 'fulltext'];
const WRITES = new Set(['insert', 'replace', 'update', 'delete', 'load']);

function exposureOf(outline: Outline, found: readonly Feature[]): Exposure {
  const { verb, names, head } = outline;
  const opens = { defines: [], evaluates: OPENED, names };
  if (verb === 'optimize') return { ...opens, evaluates: ALL_FEATURES };
  if (verb === 'truncate') return { ...opens, evaluates: [...OPENED, 'fulltext'] };
  if (WRITES.has(verb)) return { ...opens, evaluates: EXPRESSIONS };
  if (verb !== 'create' && verb !== 'alter') return opens;
  const object = objectOf(outline);
  if (object === 'view') return { ...opens, defines: found };
  if (object !== 'table' && object !== 'index') return opens;
  const isNew = verb === 'create' && object === 'table' && !head.includes('like');
  return { ...opens, defines: found, evaluates: isNew ? OPENED : ALL_FEATURES };
}

const TEMPORAL = /^(?:date|datetime|time|timestamp|interval|from_unixtime|unix_timestamp)$/;

const fillsTable = (outline: Outline): boolean =>
  outline.verb === 'create' && objectOf(outline) === 'table' && hasRows(outline);

/** Reads up to the next semicolon. */
function nextExposure(tokens: Tokenizer): Exposure {
  const outline = new Outline();
  const found = new Set<Feature>();
  /** For each open parenthesis, the token before it, until its first argument ends. */
  const calls: string[] = [];
  let [previous, hasExpression, hasTime] = ['', false, false];
  while (tokens.next() !== 'end' && outline.add(tokens)) {
    if (outline.verb !== 'create' && outline.verb !== 'alter') continue;
    const text = textOf(tokens, previous);
    const isView = objectOf(outline) === 'view';
    // The rows of CREATE TABLE … SELECT are logged as values.
    if (!isView && outline.words.has('select')) continue;
    hasExpression ||= text === '(' && calls.length > 0 && BEFORE_EXPRESSION.has(previous);
    hasTime ||=
      TEMPORAL.test(text) || (text === '(' && calls.length > 0 && TO_TIME.test(`${previous}(`));
    if (text === '(') calls.push(valueOf(previous));
    if (text === ',') calls.fill('', -1);
    // MySQL stores WEEK(day) with the session's mode as a second argument, even in a view.
    if (text === ')' && calls.pop() === 'week') found.add('week');
    const feature = isView ? undefined : featureAt(text, calls.at(-1));
    if (feature !== undefined) found.add(feature);
    previous = text;
  }
  if (hasExpression && hasTime && fillsTable(outline)) found.add('zone');
  return exposureOf(outline, [...found]);
}

function featureAt(text: string, call: string | undefined): Feature | undefined {
  if (text === '/') return 'division';
  if (call === 'dayname' || call === 'monthname') return 'locale';
  if (text === 'fulltext') return 'fulltext';
  if (text === 'week' && call === 'extract') return 'week';
  return call === 'aes_encrypt' || call === 'aes_decrypt' ? 'aes' : undefined;
}

/** Analyzes each statement of a query. */
export function* exposuresOf(sql: Buffer, dialect: Dialect): Generator<Exposure> {
  const tokens = new Tokenizer(sql, dialect);
  do yield nextExposure(tokens);
  while (tokens.kind !== 'end');
}

/** Analyzes each DDL statement in a program's body or in dynamic SQL, including inside strings. */
export const ddlExposuresIn = (text: string): readonly Exposure[] =>
  text
    .split(/(?=\b(?:alter|create|optimize|truncate)\s)/i)
    .map((part) => nextExposure(new Tokenizer(Buffer.from(part, 'latin1'), DEFAULT_DIALECT)));
