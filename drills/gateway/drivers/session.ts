import { createInterface } from 'node:readline';
import { format } from 'mysql2';
import { Child, type Launch } from '../child.ts';
import type { Account } from '../database.ts';
import { REQUEST_MS } from '../journal.ts';

/*
 * A client program opens one connection, and executes a command for each line of its input. It
 * prints one integer for each: the generated ID of an `insert`, the affected rows of an `update`,
 * the value of a `select`, or else 0. At the first error it exits.
 */

export type Command = readonly [
  verb: 'begin' | 'commit' | 'insert' | 'update' | 'select',
  sql?: string,
  ...parameters: (string | number)[],
];

export interface Driver {
  readonly name: string;
  readonly launch: (account: Account) => Launch;
  readonly encode: (command: Command) => string;
}

export const asFields = (command: Command): string => command.join('\t');

/**
 * Encodes a command for the mysql CLI. It adds a SELECT, since batch mode prints only result sets.
 */
export function asSql([verb, sql = verb, ...parameters]: Command): string {
  const statement = format(sql, parameters);
  if (verb === 'select') return `${statement};`;
  const result = { begin: '0', commit: '0', insert: 'LAST_INSERT_ID()', update: 'ROW_COUNT()' };
  return `${statement}; SELECT ${result[verb]};`;
}

/** A running client program. */
export class DriverSession implements AsyncDisposable {
  readonly #child: Child;
  readonly #lines: AsyncIterator<string>;
  readonly #encode: Driver['encode'];

  constructor({ launch, encode }: Driver, account: Account) {
    this.#child = new Child(launch(account));
    this.#lines = createInterface(this.#child.process.stdout)[Symbol.asyncIterator]();
    this.#encode = encode;
  }

  /**
   * Sends a command to the client program, and returns the integer that the program prints.
   * @throws Error with the driver's message if the command fails
   */
  async execute(...command: Command): Promise<number> {
    this.#child.process.stdin.write(`${this.#encode(command)}\n`);
    const timeout = Promise.withResolvers<never>();
    const late = (): void => timeout.reject(new Error(`No response within ${REQUEST_MS} ms`));
    const timer = setTimeout(late, REQUEST_MS);
    const line = await Promise.race([this.#lines.next(), timeout.promise]).finally(() =>
      clearTimeout(timer),
    );
    if (line.done === true) {
      await this.#child.ended;
      throw new Error(`The client exited at ${command.join(' ')}: ${this.#child.errors}`);
    }
    if (!/^-?\d+$/.test(line.value)) throw new Error(`The client printed ${line.value}`);
    return Number(line.value);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child[Symbol.asyncDispose]();
  }
}
