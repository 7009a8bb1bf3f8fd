import { storedName } from '../../../common/mysql/stored-names.ts';
import { type Edit, removal, type Token, unquoted } from '../../../common/sql/dump-tokens.ts';
import { textOf, excerpt } from '../../../common/sql/latin1.ts';
import { type Named, TokenCursor } from '../../../common/sql/token-cursor.ts';
import { Refusal } from '../errors.ts';
import { quotingOf, type Settings } from './settings.ts';
import type { Statement } from './split.ts';

/** Reads a statement of a dump. */
export class Cursor extends TokenCursor {
  readonly statement: Statement;
  readonly settings: Settings;
  /** The current database, as named in the dump. */
  readonly database: string;
  /** The offset in the statement of the last name that {@link named} read. */
  nameStart = 0;
  /**
   * Text edits that must always be applied to the statement, regardless of the database it runs in.
   */
  readonly edits: Edit[] = [];

  constructor(statement: Statement, settings: Settings, database = '') {
    super(statement.sql, quotingOf(settings));
    this.database = database;
    this.statement = statement;
    this.settings = settings;
  }

  /** Reads `name` or `database.name`, and removes the qualifier from the statement. */
  named(current: string): Named {
    const first = this.next();
    const dot = this.take('.');
    this.nameStart = dot?.[0]?.end ?? first.start;
    if (dot === undefined) return { database: current, name: this.nameOf(first) };
    this.edits.push(...removal([first, ...dot]));
    return { database: this.nameOf(first), name: this.nameOf(this.next()) };
  }

  /** Decodes an identifier. */
  nameOf(token: Token): string {
    const bytes = unquoted(token);
    const encoding = ENCODINGS[this.settings.character_set_client];
    const name =
      encoding === undefined
        ? textOf(bytes)
        : new TextDecoder(encoding).decode(Buffer.from(bytes, 'latin1'));
    return storedName(name, this.statement.lowerCaseNames);
  }

  /**
   * Rejects the dump with an error that quotes the statement being parsed, and gives its line
   * number.
   * @param reason the text after the quoted statement, such as `is incomplete`
   */
  refuse(reason: string): never {
    throw new Refusal(`Line ${this.statement.line}: "${excerpt(this.statement.sql)}" ${reason}.`);
  }
}

const ENCODINGS: Readonly<Record<string, string>> = {
  latin1: 'windows-1252',
  latin2: 'iso-8859-2',
  cp1250: 'windows-1250',
  cp1251: 'windows-1251',
  koi8r: 'koi8-r',
  greek: 'iso-8859-7',
  hebrew: 'iso-8859-8',
  ujis: 'euc-jp',
  euckr: 'euc-kr',
};
