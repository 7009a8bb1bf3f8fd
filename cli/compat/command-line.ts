import { parseArgs } from 'node:util';
import type { Command, Option } from 'commander';

/** An operand or an option of a command line. */
export interface Word {
  /** The word's index in the argument list. */
  readonly index: number;
  /** The number of arguments that the word spans: 2 for `--out DIR`. */
  readonly length: 1 | 2;
  /** The long name of an option, without dashes. Absent for an operand. */
  readonly option?: string;
  readonly value?: string;
}

const configOf = ({ short, required }: Option) =>
  ({ type: required ? 'string' : 'boolean', ...(short && { short: short.slice(1) }) }) as const;

/**
 * Splits a command line into options and operands, without validating them.
 * @param commands the command definitions, used to look up which options take a value
 * @param valueOptions the names of further options that take a value
 */
export function wordsOf(
  args: readonly string[],
  commands: readonly Command[],
  valueOptions: readonly string[] = [],
): readonly Word[] {
  const options = Object.fromEntries([
    ...commands.flatMap((command) => command.options.map((one) => [one.name(), configOf(one)])),
    ...valueOptions.map((name) => [name, { type: 'string' }]),
  ] as [string, ReturnType<typeof configOf>][]);
  const { tokens } = parseArgs({ args: [...args], options, strict: false, tokens: true });
  return tokens.flatMap((token): readonly Word[] => {
    const { index } = token;
    if (token.kind === 'option-terminator') return [];
    if (token.kind === 'positional') return [{ index, length: 1, value: token.value }];
    const length = token.inlineValue === false ? 2 : 1;
    return [{ index, length, option: token.name, ...(token.value && { value: token.value }) }];
  });
}
