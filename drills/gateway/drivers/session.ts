import { format } from 'mysql2';
import type { Launch } from '../child.ts';
import { ClientProgram } from '../client-program.ts';
import type { Account } from '../database.ts';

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
export class DriverSession extends ClientProgram<string> {
  readonly #encode: Driver['encode'];

  constructor({ launch, encode }: Driver, account: Account) {
    super(launch(account), (line) => ['', line]);
    this.#encode = encode;
  }

  /**
   * Sends a command to the client program, and returns the integer that the program prints.
   * @throws Error with the driver's message if the command fails
   */
  async execute(...command: Command): Promise<number> {
    const line = await this.request('', this.#encode(command)).catch((cause: Error) => {
      throw new Error(`${command.join(' ')} failed: ${cause.message}`, { cause });
    });
    if (!/^-?\d+$/.test(line)) throw new Error(`The client printed ${line}`);
    return Number(line);
  }
}
