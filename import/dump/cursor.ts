import {
  type Edit,
  removal,
  type Token,
  tokenize,
  unquoted,
} from '../../common/sql/dump-tokens.ts';
import { excerpt, Refusal } from '../errors.ts';
import { storedName, textOf } from '../names.ts';
import { quotingOf, type Settings } from './settings.ts';
import type { Statement } from './split.ts';

/** Identifies a table or a stored object, using the names in the dump. */
export interface Named {
  readonly database: string;
  readonly name: string;
}

/** Reads the tokens of a statement on demand, so that the values of an INSERT are never parsed. */
export class Cursor {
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
  readonly #source: Generator<Token>;
  readonly #ahead: Token[] = [];

  constructor(statement: Statement, settings: Settings, database = '') {
    this.database = database;
    this.statement = statement;
    this.settings = settings;
    this.#source = tokenize(statement.sql, quotingOf(settings));
  }

  peek(offset = 0): Token | undefined {
    while (this.#ahead.length <= offset) {
      const next = this.#source.next();
      if (next.done === true) return undefined;
      this.#ahead.push(next.value);
    }
    return this.#ahead[offset];
  }

  /**
   * Consumes the next token.
   * @throws Refusal at the end of the statement
   */
  next(): Token {
    this.peek();
    return this.#ahead.shift() ?? this.refuse('is incomplete. Correct it');
  }

  /**
   * Consumes the first of the given keyword sequences that matches the next tokens.
   * @returns the consumed tokens, or undefined if none matches
   */
  take(...choices: readonly string[]): readonly Token[] | undefined {
    const found = choices
      .map((choice) => choice.split(' '))
      .find((words) => words.every((word, offset) => this.peek(offset)?.word === word));
    return found && this.#ahead.splice(0, found.length);
  }

  rest(): readonly Token[] {
    return [...this.#ahead.splice(0), ...this.#source];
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
   * Throws a Refusal that quotes the statement.
   * @param reason the rest of the sentence, such as `is incomplete`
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
