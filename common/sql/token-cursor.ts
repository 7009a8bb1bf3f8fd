import { type Token, tokenize } from './dump-tokens.ts';
import type { Quoting } from './spans.ts';

/** Identifies a table or a stored object. */
export interface Named {
  readonly database: string;
  readonly name: string;
}

/** Reads the tokens of a statement on demand, so that the values of an INSERT are never parsed. */
export abstract class TokenCursor {
  readonly #source: Generator<Token>;
  readonly #ahead: Token[] = [];

  /** @param sql the statement as latin1, one character per byte */
  constructor(sql: string, quoting: Quoting) {
    this.#source = tokenize(sql, quoting);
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
   * @throws the error from {@link refuse} if no token is left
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

  /** Throws an error that quotes the statement. */
  abstract refuse(reason: string): never;
}
