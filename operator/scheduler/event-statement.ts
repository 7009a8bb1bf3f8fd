import { DEFAULT_DIALECT, Tokenizer, type TokenKind } from '../../common/sql/tokenizer.ts';
import type { EventName } from './events.ts';

/**
 * The effect of a logged CREATE, ALTER or DROP EVENT statement on the status of a scheduled event.
 */
export interface EventStatement {
  readonly verb: 'CREATE' | 'CREATE IF NOT EXISTS' | 'ALTER' | 'DROP';
  readonly event: EventName;
  readonly renamedTo: EventName | undefined;
  /** Whether the statement enables or disables the event; undefined if it does neither. */
  readonly enabled: boolean | undefined;
}

/** Only this many characters are parsed, which covers all clauses before an event's body. */
const HEAD_LENGTH = 20_000;

interface Token {
  readonly kind: TokenKind;
  /** The token's text, without quotes. */
  readonly text: string;
}

const isWord = (token: Token | undefined, word: string): boolean =>
  (token?.kind === 'word' || token?.kind === 'symbol') && token.text.toUpperCase() === word;

class Tokens {
  readonly #rest: Token[] = [];

  constructor(sql: string) {
    // Treat every versioned comment as executed: the server logs skipped ones as plain comments.
    const dialect = { ...DEFAULT_DIALECT, version: Infinity };
    const tokens = new Tokenizer(Buffer.from(sql.slice(0, HEAD_LENGTH)), dialect);
    while (tokens.next() !== 'end')
      if (tokens.kind !== 'hint')
        this.#rest.push({ kind: tokens.kind, text: tokens.content('utf8') });
  }

  get isEmpty(): boolean {
    return this.#rest.length === 0;
  }

  next(): string {
    return this.#rest.shift()?.text ?? '';
  }

  skipAccount(): void {
    this.next();
    this.take('(', ')');
    if (this.#rest[0]?.kind !== 'userVariable') return;
    // Skip all parts of the account's host, because an unquoted host with a hyphen is several
    // tokens.
    do this.next();
    while (this.take('.') || this.take('-'));
  }

  /** Consumes these words if they come next. */
  take(...words: readonly string[]): boolean {
    const isNext = words.every((word, index) => isWord(this.#rest[index], word));
    if (isNext) this.#rest.splice(0, words.length);
    return isNext;
  }

  name(defaultSchema: string): EventName {
    const first = this.next();
    return this.take('.')
      ? { schema: first, name: this.next() }
      : { schema: defaultSchema, name: first };
  }
}

/**
 * Parses a CREATE, ALTER or DROP EVENT from the `Info` column of SHOW BINLOG EVENTS. Pure.
 * @returns undefined for any other statement
 */
export function parseEventStatement(info: string): EventStatement | undefined {
  const tokens = new Tokens(info);
  const schema = tokens.take('USE') ? tokens.next() : '';
  tokens.take(';');
  const verb = (['CREATE', 'ALTER', 'DROP'] as const).find((word) => tokens.take(word));
  if (tokens.take('DEFINER', '=')) tokens.skipAccount();
  if (verb === undefined || !tokens.take('EVENT')) return undefined;
  const isConditional = tokens.take('IF', 'NOT', 'EXISTS');
  tokens.take('IF', 'EXISTS');
  const event = tokens.name(schema);
  let enabled = verb === 'CREATE' ? true : undefined;
  let renamedTo: EventName | undefined;
  while (!tokens.isEmpty && !tokens.take('DO')) {
    if (tokens.take('RENAME', 'TO')) renamedTo = tokens.name(schema);
    else if (tokens.take('ENABLE')) enabled = true;
    else if (tokens.take('DISABLE')) enabled = false;
    else tokens.next();
  }
  return { verb: isConditional ? 'CREATE IF NOT EXISTS' : verb, event, renamedTo, enabled };
}
