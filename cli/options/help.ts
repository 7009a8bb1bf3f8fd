import { Help, type Argument, type Command, type HelpConfiguration } from 'commander';

/** The commands that `holdfast --help` describes. It only names the others, to fit on one screen. */
const DAILY = 'start stop status logs mysql database dashboard backup switchover doctor';

/** The other commands. Those that no group names are listed under "Other". */
const GROUPS: Readonly<Record<string, string>> = {
  Data: 'account import migrate restore verify seed',
  Operate: 'events sessions kill pause resume failover data passwords upgrade-mysql',
  Configure: 'config reload scale synth adopt monitoring',
};

/** Formats an argument for the help: `NAME`, `NAME…` if variadic, `[NAME]` if optional. */
const argumentTerm = (argument: Argument): string => {
  const name = `${argument.name().toUpperCase()}${argument.variadic ? '…' : ''}`;
  return argument.required ? name : `[${name}]`;
};

function overview(program: Command, help: Help): string {
  const section = (rows: readonly (readonly [term: string, text: string])[]): string => {
    const width = Math.max(...rows.map(([term]) => term.length));
    return rows.map(([term, text]) => help.formatItem(term, width, text, help)).join('\n');
  };
  const left = new Map(help.visibleCommands(program).map((one) => [one.name(), one]));
  const take = (names: string): readonly Command[] =>
    names.split(' ').flatMap((name) => {
      const command = left.get(name);
      left.delete(name);
      return command ?? [];
    });
  const daily = take(DAILY).map((one) => [one.name(), one.description()] as const);
  const groups = Object.entries(GROUPS)
    .map(([group, names]) => [group, take(names)] as const)
    .concat([['Other', [...left.values()]]])
    .filter(([, commands]) => commands.length > 0)
    .map(
      ([group, commands]) => [`${group}:`, commands.map((one) => one.name()).join(', ')] as const,
    );
  const options = help
    .visibleOptions(program)
    .filter(({ required }) => required)
    .map((option) => [option.flags, help.optionDescription(option)] as const);
  const head = `${program.description()}\nUsage: holdfast COMMAND, holdfast COMMAND --help, holdfast --version`;
  return `${[head, section(daily), section(groups), section(options)].join('\n\n')}\n`;
}

/** The layout of `--help`: an overview for the program, and commander's own for each command. */
export const HELP: HelpConfiguration = {
  showGlobalOptions: true,
  subcommandTerm: (command) =>
    [command.name(), ...command.registeredArguments.map(argumentTerm)].join(' '),
  formatHelp: (command, help) =>
    command.parent === null
      ? overview(command, help)
      : Help.prototype.formatHelp.call(help, command, help),
};
