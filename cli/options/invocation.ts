import type { Command } from 'commander';
import type { Where } from '../../common/terminal/command.ts';

/** A parsed command line. */
export interface Invocation {
  /** The command name, such as `backup list`. */
  readonly name: string;
  readonly target: Where['target'];
  readonly operands: readonly string[];
  /** The long flags of the options on the command line. Defaults are not included. */
  readonly given: ReadonlySet<string>;
}

/** Describes a command that commander has parsed. */
export function invocationOf(command: Command): Invocation {
  const chain: Command[] = [];
  for (let one: Command | null = command; one !== null; one = one.parent) chain.unshift(one);
  const given = chain.flatMap((one) =>
    one.options.filter((option) => one.getOptionValueSource(option.attributeName()) === 'cli'),
  );
  return {
    name: chain
      .slice(1)
      .map((one) => one.name())
      .join(' '),
    target: command.optsWithGlobals<Where>().target,
    operands: command.args,
    given: new Set(given.flatMap(({ long }) => long ?? [])),
  };
}
