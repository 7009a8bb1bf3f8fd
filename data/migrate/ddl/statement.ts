import { isUtf8 } from 'node:buffer';
import mysql from 'mysql2';
import type { QueryEvent } from '../../../common/binlog/query-event.ts';
import { storedName } from '../../../common/mysql/stored-names.ts';
import { type Token, unquoted } from '../../../common/sql/dump-tokens.ts';
import { excerpt } from '../../../common/sql/latin1.ts';
import type { Quoting } from '../../../common/sql/spans.ts';
import { type Named, TokenCursor } from '../../../common/sql/token-cursor.ts';
import { Tokenizer } from '../../../common/sql/tokenizer.ts';
import { Broken } from '../errors.ts';

/** The migrated databases, and the origin's properties that affect how a statement is parsed. */
export interface Scope {
  readonly databases: readonly string[];
  /** The version of the server that wrote the log, such as 80033. */
  readonly version: number;
  /** Whether the server that wrote the binary log has `lower_case_table_names` enabled. */
  readonly lowerCaseNames: boolean;
}

const { CharsetToEncoding } = mysql as unknown as { CharsetToEncoding: readonly string[] };
/**
 * Clauses that MySQL adds when logging. Error messages omit them to leave room for the object's
 * name.
 */
const LOGGED_MODIFIERS = /(?:ALGORITHM=\w+ )?DEFINER=\S+ (?:SQL SECURITY \w+ )?/;
const MODE = { ansiQuotes: 1 << 2, noBackslashEscapes: 1 << 20 };
/** Encodings in which the second byte of a character can look like ASCII. */
const AMBIGUOUS_ENCODINGS = /^(?:big5|cp932|gb18030|gbk|sjis)$/;
const OLDEST_VERSION = 80_000;
const UTF8MB4 = { character_set_client: 255, collation_connection: 255 };

/**
 * Rewrites the version numbers in a statement's versioned comments. If the original server executed
 * a comment, every server will execute that comment. If the original server skipped it, every
 * server will skip it.
 */
function settleComments(sql: string, quoting: Quoting, version: number): string {
  if (!sql.includes('/*!')) return sql;
  const settle = (digits: string): string =>
    Number(digits) > version
      ? '99999'
      : String(Math.min(Number(digits), OLDEST_VERSION)).padStart(5, '0');
  const tokens = new Tokenizer(Buffer.from(sql, 'latin1'), { ...quoting, version });
  let settled = '';
  for (let at = 0; at < sql.length; at = tokens.end) {
    tokens.next();
    settled += sql.slice(at, tokens.start).replaceAll(/(?<=\/\*!)\d{5}(?:\d(?=\s))?/g, settle);
    settled += sql.slice(tokens.start, tokens.end);
  }
  return settled;
}

/**
 * Corrects the character set of a server-generated CREATE TABLE. MySQL logs such a statement as
 * SHOW CREATE TABLE output in UTF-8, but labels it with the client's character set. This affects
 * CREATE TABLE ... SELECT, tables with a generated key, and CREATE TABLE ... LIKE of a temporary
 * table.
 */
function withTrueCharacterSet(query: QueryEvent): QueryEvent {
  const { sql, variables, isThreadSpecific } = query;
  const isGenerated =
    /^CREATE TABLE .* \(\n/.test(sql) &&
    (isThreadSpecific || /\n\).* START TRANSACTION|\(\n {2}\W?my_row_id\b/.test(sql)) &&
    isUtf8(Buffer.from(sql, 'latin1'));
  return isGenerated ? { ...query, variables: { ...variables, ...UTF8MB4 } } : query;
}

/** Tokenizes a logged statement the way the origin parsed it. */
export class Statement extends TokenCursor {
  /** The text that the tokens refer to, in which version comments have been rewritten. */
  readonly sql: string;
  readonly quoting: Quoting;
  /** The default database, or ''. */
  readonly database: string;
  readonly query: QueryEvent;
  readonly scope: Scope;
  readonly #encoding: string;

  constructor(logged: QueryEvent, scope: Scope) {
    const query = withTrueCharacterSet(logged);
    const { sql_mode: mode = 0, character_set_client: characterSet = 0 } = query.variables;
    const quoting = {
      hasEscapes: (mode & MODE.noBackslashEscapes) === 0,
      hasAnsiQuotes: (mode & MODE.ansiQuotes) !== 0,
    };
    const sql = settleComments(query.sql, quoting, scope.version);
    super(sql, quoting);
    this.sql = sql;
    this.quoting = quoting;
    this.database = query.database;
    this.query = query;
    this.scope = scope;
    this.#encoding = (CharsetToEncoding[characterSet] ?? 'utf8').replace(/cesu8|binary/, 'utf8');
  }

  /** Whether the character set may make this tokenization differ from the server's. */
  get isAmbiguous(): boolean {
    return AMBIGUOUS_ENCODINGS.test(this.#encoding) && /[\x80-\xff][\\`]/.test(this.query.sql);
  }

  get isInUtf8(): boolean {
    return this.#encoding === 'utf8';
  }

  isSelected(database: string): boolean {
    const stored = (name: string): string => storedName(name, this.scope.lowerCaseNames);
    return this.scope.databases.map(stored).includes(stored(database));
  }

  /** Reads `name` or `database.name` from the start of some tokens. */
  nameIn([first, dot, last]: readonly Token[], database = this.database): Named {
    return dot?.word === '.'
      ? { database: this.nameOf(first), name: this.nameOf(last) }
      : { database, name: this.nameOf(first) };
  }

  nameOf(token: Token | undefined): string {
    const bytes = unquoted(token ?? this.refuse('a name is missing'));
    if (!/[\x80-\xff]/.test(bytes)) return bytes;
    try {
      return new TextDecoder(this.#encoding).decode(Buffer.from(bytes, 'latin1'));
    } catch {
      return this.refuse(`it has a name in ${this.#encoding}. Connect with utf8mb4 to run DDL`);
    }
  }

  /**
   * Stops the migration with an error that quotes the DDL statement. The quote ends before the
   * first string literal, which may be a password or personal data.
   */
  refuse(reason: string): never {
    const sql = this.query.sql.replace(LOGGED_MODIFIERS, '');
    const start = excerpt(sql.replace(/['"].*/s, '...'));
    throw new Broken(`Cannot apply "${start}": ${reason.replace(/\.$/, '')}.`);
  }
}

/** Joins tokens with spaces for pattern matching. Each quoted token becomes `?`. */
export const wordsOf = (tokens: readonly Token[]): string =>
  tokens.map(({ word }) => word || '?').join(' ');
