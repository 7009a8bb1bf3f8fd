import type { QueryEvent } from '../../../common/binlog/query-event.ts';
import { transactionControl } from '../../../common/binlog/transaction-boundary.ts';
import { findWords, splitList, type Token, unquoted } from '../../../common/sql/dump-tokens.ts';
import { quoted } from '../../../common/sql/quote.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import { NOT_ROWS, readWrite, type StatementWrite } from '../statements/write.ts';
import { type Scope, Statement, wordsOf } from './statement.ts';

/** A statement that changes definitions in the selected databases. */
export interface Ddl {
  readonly kind: 'ddl';
  readonly statement: Statement;
  /** The statement's verb and object type, such as `ALTER TABLE`. */
  readonly action: string;
  /** The first object that the statement names. For an index, this is its table. */
  readonly target: Named;
  /** The tokens before (`head`) and after (`tail`) the name of the object in `target`. */
  readonly head: readonly Token[];
  readonly tail: readonly Token[];
}

export type Classified =
  | { readonly kind: 'begin' | 'xa' | 'commit' | 'rollback' | 'skip' }
  /** A SAVEPOINT or ROLLBACK TO statement. `sql` is latin1, one character per byte. */
  | { readonly kind: 'savepoint'; readonly sql: string }
  | StatementWrite
  | Ddl;

const SKIP = { kind: 'skip' } as const;
/**
 * Statements to skip. Accounts are synchronized separately, and the other statements change no
 * database content.
 */
const IRRELEVANT = [
  'GRANT',
  'REVOKE',
  'SET PASSWORD',
  'SET DEFAULT ROLE',
  'RENAME USER',
  'ANALYZE',
  'OPTIMIZE',
  'REPAIR',
  'FLUSH',
  'DROP TEMPORARY',
  'CREATE AGGREGATE',
  ...['CREATE', 'CREATE OR REPLACE', 'ALTER', 'DROP'].flatMap((verb) =>
    ['USER', 'ROLE', 'INSTANCE', 'TABLESPACE', 'UNDO', 'SPATIAL REFERENCE'].map(
      (type) => `${verb} ${type}`,
    ),
  ),
];
const WRITES = /^(?:INSERT|REPLACE|UPDATE|DELETE|SELECT|WITH|DO|LOAD)$/;
const TYPES = /^(?:DATABASE|SCHEMA|TABLES?|INDEX|VIEW|TRIGGER|PROCEDURE|FUNCTION|EVENT|LIBRARY)$/;
const MODIFIERS =
  /^(?:OR|REPLACE|ALGORITHM|DEFINER|SQL|SECURITY|INVOKER|TEMPORARY|UNIQUE|FULLTEXT|SPATIAL|JSON|RELATIONAL|DUALITY|\W)$/;
const DATABASE_OPTIONS = /^(?:DEFAULT|CHARACTER|CHAR|CHARSET|COLLATE|ENCRYPTION|READ)$/;
const UNKNOWN = 'its effect is unknown. Do not run it during a migration';

/**
 * Decides whether a binary log Query event is transaction control, DDL to replay, or irrelevant to
 * the migration. Has no side effects.
 * @throws Broken if the statement cannot be applied
 */
export function classify(query: QueryEvent, scope: Scope): Classified {
  const control = transactionControl(query.sql);
  if (control !== undefined) return { kind: control };
  const statement: Statement = new Statement(query, scope);
  const savepoint = statement.take('SAVEPOINT', 'ROLLBACK TO');
  if (savepoint) return { kind: 'savepoint', sql: requoted(savepoint, statement.next()) };
  if (statement.peek() === undefined || statement.take(...IRRELEVANT)) return SKIP;
  // Skip XA statements. An XA transaction is rejected later, if its row events show that it changes
  // a migrated database.
  if (statement.take('XA')) return SKIP;
  if (WRITES.test(statement.peek()?.word ?? '')) return readWrite(statement);
  if (statement.isAmbiguous)
    statement.refuse('its character set is ambiguous. Connect with utf8mb4 to run DDL');
  const ddl = readDdl(statement);
  if (isServerSetting(ddl) || !isInside(ddl)) return SKIP;
  if (query.errno !== 0) statement.refuse(`it failed halfway with MySQL error ${query.errno}`);
  const selects =
    ddl.action === 'CREATE TABLE' && ddl.tail.some(({ word }) => /^(?:SELECT|TABLE)$/.test(word));
  if (selects || findWords(ddl.head, 'CREATE TEMPORARY') === 0) statement.refuse(NOT_ROWS);
  return ddl;
}

/**
 * Requotes a savepoint name with backticks. The server logs it in UTF-8, quoted according to the
 * session's `sql_mode`.
 */
const requoted = (keywords: readonly Token[], name: Token): string =>
  [...keywords.map(({ word }) => word), quoted(unquoted(name))].join(' ');

function readDdl(statement: Statement): Ddl {
  const head: Token[] = [];
  const take = (...choices: string[]): unknown => head.push(...(statement.take(...choices) ?? []));
  const next = (): string => {
    head.push(statement.next());
    return head.at(-1)?.word ?? '';
  };
  const verb = next();
  if (!/^(?:CREATE|ALTER|DROP|RENAME|TRUNCATE)$/.test(verb)) statement.refuse(UNKNOWN);
  if (verb === 'TRUNCATE') take('TABLE');
  let type = verb === 'TRUNCATE' ? 'TABLE' : next();
  for (; !TYPES.test(type); type = next()) {
    if (!MODIFIERS.test(type)) statement.refuse(UNKNOWN);
    if (type === '=' || type === '@') next();
  }
  take('IF EXISTS', 'IF NOT EXISTS');
  if (type === 'INDEX') while (next() !== 'ON');
  const action = `${verb} ${type.replace('SCHEMA', 'DATABASE').replace('TABLES', 'TABLE')}`;
  const rest = statement.rest().filter(({ word }) => word !== ';');
  const ddl = { kind: 'ddl', statement, action, head } as const;
  if (action === 'ALTER DATABASE' && DATABASE_OPTIONS.test(rest[0]?.word ?? ''))
    return { ...ddl, target: { database: statement.database, name: '' }, tail: rest };
  const named = statement.nameIn(rest);
  const isOutside = /^[ -~]*$/.test(named.database) && !statement.isSelected(named.database);
  if (!isOutside && !statement.isInUtf8 && hasUtf8Names(action, rest))
    statement.refuse('it is logged in two character sets. Connect with utf8mb4 to run DDL');
  const target = action.endsWith('DATABASE') ? { database: named.name, name: '' } : named;
  return { ...ddl, target, tail: rest.slice(rest[1]?.word === '.' ? 3 : 1) };
}

/**
 * Whether a view or routine has a non-ASCII name. MySQL logs the name in UTF-8 but the body in the
 * client's character set, so the statement can mix two encodings.
 */
function hasUtf8Names(action: string, rest: readonly Token[]): boolean {
  if (!/^(?:ALTER VIEW|CREATE (?:VIEW|PROCEDURE|FUNCTION))$/.test(action)) return false;
  const names = rest.slice(0, findWords(rest, action.endsWith('VIEW') ? 'AS' : '('));
  return names.some(({ text }) => /[\x80-\xff]/.test(text));
}

/**
 * Whether the statement is of a kind that is not replayed. One kind is ALTER DATABASE … READ ONLY,
 * which a cutover runs on one server only. The other is the creation of a loadable function, which
 * belongs to no database.
 */
function isServerSetting({ action, tail }: Ddl): boolean {
  if (action === 'CREATE FUNCTION') return tail[0]?.word === 'RETURNS';
  return action === 'ALTER DATABASE' && /^READ ONLY (?:= )?\w+$/.test(wordsOf(tail));
}

/**
 * Returns the databases of the objects that the statement changes or references, besides the first
 * object that it names (`target`).
 */
function otherDatabases({ statement, action, target, tail }: Ddl): readonly string[] {
  const after = (keywords: RegExp, tokens = tail, database = statement.database): string[] =>
    tokens.flatMap(({ word }, at) =>
      keywords.test(word) && tokens[at - 1]?.word !== '.'
        ? statement.nameIn(tokens.slice(at + 1, at + 4), database).database
        : [],
    );
  if (/^(?:DROP TABLE|DROP VIEW|RENAME TABLE)$/.test(action)) return after(/^(?:,|TO)$/);
  if (action === 'ALTER EVENT') {
    const rename = findWords(tail, 'RENAME TO');
    const body = findWords(tail, 'DO');
    return rename === -1 || (body !== -1 && body < rename)
      ? []
      : after(/^TO$/, tail.slice(rename, rename + 5));
  }
  if (!action.endsWith('TABLE')) return [];
  const renamed = splitList(tail, 0)
    .filter((clause) => /^RENAME (?!(?:COLUMN|INDEX|KEY) )/.test(wordsOf(clause)))
    .flatMap((clause) =>
      after(
        /^RENAME$/,
        clause.filter(({ word }) => !/^(?:TO|AS|=)$/.test(word)),
      ),
    );
  // For CREATE TABLE a LIKE b, report the database of b only if a is in a migrated database.
  // Otherwise the statement only reads the definition of b, and changes nothing that is being
  // migrated.
  const isCopy = /^(?:\( )?LIKE /.test(wordsOf(tail)) && statement.isSelected(target.database);
  return [
    ...renamed,
    ...after(isCopy ? /^LIKE$/ : /^TABLE$/),
    ...after(/^REFERENCES$/, tail, target.database),
  ];
}

function isInside(ddl: Ddl): boolean {
  const { statement, target } = ddl;
  const databases = [target.database, ...otherDatabases(ddl)];
  // The objects of other databases are removed from such a statement: see rewrite.ts.
  if (/^DROP (?:TABLE|VIEW)$/.test(ddl.action))
    return databases.some((database) => statement.isSelected(database));
  const outside = databases.find((database) => !statement.isSelected(database));
  if (outside !== undefined && databases.some((database) => statement.isSelected(database)))
    statement.refuse(`it also involves the database ${outside}. Migrate that one too`);
  return outside === undefined;
}
