import { excerpt } from '../../../common/sql/latin1.ts';
import {
  blockCommentEnd,
  BYTE,
  byteSet,
  commentVersion,
  isAt,
  isLineComment,
  opensComment,
  quoteEnd,
  QUOTES,
  UNTERMINATED,
  type Quoting,
} from '../../../common/sql/spans.ts';
import { DEFAULT_DIALECT } from '../../../common/sql/tokenizer.ts';
import { CLIENT_COMMAND, Refusal } from '../errors.ts';

/** One statement, without its delimiter and the comments before it. */
export interface Statement {
  /** Whether the target cluster has `lower_case_table_names = 1`. */
  readonly lowerCaseNames?: boolean | undefined;
  /** The statement text as latin1, one character per byte. */
  readonly sql: string;
  /** The 1-based line number on which the statement begins. */
  readonly line: number;
}

/**
 * The maximum size of a statement: the server's `max_allowed_packet`, minus room for the import's
 * edits to the statement.
 */
export const MAX_STATEMENT_BYTES = 64 * 1024 * 1024 - 1024;

/** Bytes that must be buffered past a position to recognize the token that starts there. */
const LOOKAHEAD = 1024;
/** The bytes that can begin a string, a comment or a client command. */
const MARKS = byteSet(/['"`#/\\-]/);
const BLANK = /^(?:[ \t\r\n\f\v]|\xef\xbb\xbf)*/;
/**
 * Matches mysqldump's prompts and warnings, so that they can be skipped. `2>&1` and `docker exec
 * -t` mix them into the dump.
 */
const WARNING =
  /^Enter password: *|^(?:mysqldump: \[Warning\]|Warning: |In order to ensure ).*\r?\n/;
const DELIMITER = /^delimiter[ \t]+(\S+)[^\n]*(?:\n|$)/i;

/**
 * Returns the end of the comment at `at`. Returns `at` if no comment starts there, or if the
 * comment is one that MySQL executes.
 */
function commentEnd(bytes: Buffer, at: number): number {
  if (isLineComment(bytes, at)) {
    const newline = bytes.indexOf(BYTE.newline, at);
    return newline === -1 ? UNTERMINATED : newline + 1;
  }
  if (!opensComment(bytes, at)) return at;
  const isCode = (commentVersion(bytes, at) ?? Infinity) <= DEFAULT_DIALECT.version;
  return isCode ? at : blockCommentEnd(bytes, at);
}

/**
 * Splits SQL text as the `mysql` client does, but knows no client command except DELIMITER. It
 * holds one statement in memory at a time.
 */
export class Splitter {
  readonly #chunks: AsyncIterator<string>;
  readonly #quoting: () => Quoting;
  #bytes = Buffer.alloc(0);
  #isComplete = false;
  #line = 1;
  #delimiter = Buffer.from(';');
  #isCrlf: boolean | undefined;

  /**
   * @param quoting returns the current quoting rules, which earlier statements can change through
   * `sql_mode`
   */
  constructor(chunks: AsyncIterable<string>, quoting: () => Quoting) {
    this.#chunks = chunks[Symbol.asyncIterator]();
    this.#quoting = quoting;
  }

  /**
   * Yields the statements of the SQL text in order.
   * @throws Refusal for a truncated or oversized statement, or an unsupported command of the
   * `mysql` client
   */
  async *statements(): AsyncGenerator<Statement> {
    try {
      while (await this.#skipToStatement()) {
        const end = await this.#statementEnd();
        const sql = this.#bytes.toString('latin1', 0, end);
        const line = this.#line;
        this.#consume(end + this.#delimiter.length);
        yield { sql: this.#isCrlf === true ? sql.replaceAll('\r\n', '\n') : sql, line };
      }
    } finally {
      await this.#chunks.return?.();
    }
  }

  get #head(): string {
    return this.#bytes.toString('latin1', 0, LOOKAHEAD);
  }

  /**
   * Advances to the start of the next statement.
   * @returns false at the end of the text
   */
  async #skipToStatement(): Promise<boolean> {
    for (;;) {
      if (this.#bytes.length < LOOKAHEAD && (await this.#readMore())) continue;
      const text = this.#head;
      if (text === '') return false;
      const command = DELIMITER.exec(text);
      if (command?.[1] !== undefined) this.#delimiter = Buffer.from(command[1], 'latin1');
      const noise = (command ?? WARNING.exec(text) ?? BLANK.exec(text))?.[0] ?? '';
      const end = noise === '' ? commentEnd(this.#bytes, 0) : noise.length;
      if (end === 0) return true;
      if (end !== UNTERMINATED) this.#consume(end);
      else if (!(await this.#readMore())) return text.startsWith('/*') ? this.#truncated() : false;
    }
  }

  async #statementEnd(): Promise<number> {
    for (let position = 0; ;) {
      const limit = this.#bytes.length - (this.#isComplete ? 0 : LOOKAHEAD);
      const scanned = this.#scan(position, limit);
      if (scanned.isEnd && scanned.position > MAX_STATEMENT_BYTES) this.#oversized();
      if (scanned.isEnd) return scanned.position;
      position = scanned.position;
      if (this.#isComplete) this.#truncated();
      await this.#readMore();
    }
  }

  /**
   * Searches the buffered text for the end of the statement.
   * @returns the position of the delimiter if `isEnd` is true, or else the position at which to
   * resume after reading more text
   */
  #scan(from: number, limit: number): { readonly position: number; readonly isEnd: boolean } {
    const bytes = this.#bytes;
    const delimiter = this.#delimiter;
    const quoting = this.#quoting();
    const first = delimiter[0];
    let at = from;
    while (at < limit) {
      while (at < limit - 1 && bytes[at] !== first && MARKS[bytes[at] ?? 0] === 0) at += 1;
      if (bytes[at] === first && delimiter.equals(bytes.subarray(at, at + delimiter.length)))
        return { position: at, isEnd: true };
      if (bytes[at] === BYTE.backslash) this.#clientCommand(bytes.toString('latin1', at, at + 2));
      const end = isAt(bytes, at, QUOTES) ? quoteEnd(bytes, at, quoting) : commentEnd(bytes, at);
      if (end === UNTERMINATED) break;
      at = Math.max(end, at + 1);
    }
    return { position: at, isEnd: false };
  }

  #clientCommand(command: string): never {
    throw new Refusal(
      `Line ${this.#line}: "${excerpt(command)}" outside a ` +
        `string is a command of the mysql client, which an import never runs. ${CLIENT_COMMAND}.`,
    );
  }

  /**
   * Reads until the buffer has doubled, so that a long statement is not rescanned for every chunk.
   */
  async #readMore(): Promise<boolean> {
    if (this.#isComplete) return false;
    if (this.#bytes.length > MAX_STATEMENT_BYTES + 2 * LOOKAHEAD) this.#oversized();
    const wanted = Math.min(2 * this.#bytes.length, MAX_STATEMENT_BYTES + 4 * LOOKAHEAD);
    let more = '';
    do {
      const next = await this.#chunks.next();
      if (next.done === true) this.#isComplete = true;
      else more += next.value;
    } while (!this.#isComplete && this.#bytes.length + more.length < wanted);
    const bytes = Buffer.allocUnsafe(this.#bytes.length + more.length);
    bytes.write(more, this.#bytes.copy(bytes), 'latin1');
    this.#bytes = bytes;
    return true;
  }

  #consume(length: number): void {
    const gone = this.#bytes.subarray(0, length);
    for (let at = gone.indexOf(BYTE.newline); at !== -1; at = gone.indexOf(BYTE.newline, at + 1)) {
      this.#isCrlf ??= gone[at - 1] === BYTE.carriageReturn;
      this.#line += 1;
    }
    this.#bytes = this.#bytes.subarray(length);
  }

  #truncated(): never {
    throw new Refusal(
      `The file is truncated or is not SQL: it ends inside the statement that ` +
        `begins on line ${this.#line} ("${excerpt(this.#head)}"). Copy or create the dump again. ` +
        'If that statement is complete, add its delimiter.',
    );
  }

  #oversized(): never {
    throw new Refusal(
      `Line ${this.#line}: the statement "${excerpt(this.#head)}" exceeds ` +
        'max_allowed_packet (64 MiB). Dump with --net-buffer-length=1M, and without --hex-blob if ' +
        'a single row is that large.',
    );
  }
}
