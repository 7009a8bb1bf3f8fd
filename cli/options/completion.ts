import type { Command } from 'commander';
import { EXIT, print } from '../../common/terminal/command.ts';

/**
 * The completion script for each shell. It gets its candidates from `holdfast completion SHELL --
 * WORDS…`.
 */
const SCRIPTS: Readonly<Record<string, string>> = {
  bash: `_holdfast() {
  mapfile -t COMPREPLY < <(holdfast completion bash -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _holdfast holdfast`,
  zsh: `_holdfast() {
  compadd -- \${(f)"$(holdfast completion zsh -- "\${(@)words[2,CURRENT]}" 2>/dev/null)"} || _files
}
compdef _holdfast holdfast`,
  fish: `complete -c holdfast -f -a '(holdfast completion fish -- (commandline -opc)[2..] (commandline -ct) 2>/dev/null)'`,
};

const drills = async (): Promise<readonly string[]> => [
  'all',
  ...(await import('../../drills/scenarios.ts')).SCENARIOS.map(({ name }) => name),
];

/**
 * Maps a command name to a function that loads the completions of the command's argument. Needed
 * for arguments that declare no fixed choices in commander.
 */
const NAMES: Readonly<Record<string, (dataDir: string) => Promise<readonly string[]>>> = {
  drill: drills,
  logs: async (dataDir) => (await import('../../platform/local/commands/logs.ts')).logsOf(dataDir),
};

/**
 * `holdfast completion SHELL` prints the tab completion script. The script runs this command with
 * the words typed so far, to get the completions of the last word.
 */
export async function completion(
  program: Command,
  shell: string,
  words: readonly string[],
): Promise<number> {
  const found = words.length === 0 ? [SCRIPTS[shell] ?? ''] : await candidates(program, words);
  print(found.join('\n'));
  return EXIT.ok;
}

/** Returns the completions of the last word, which may be empty or partial. */
export async function candidates(
  program: Command,
  words: readonly string[],
): Promise<readonly string[]> {
  const [last = '', before = ''] = words.toReversed();
  const command = words
    .slice(0, -1)
    .reduce((found, word) => found.commands.find((one) => one.name() === word) ?? found, program);
  const options = [...new Set([...program.options, ...command.options])];
  const valued = options.find(
    (option) => option.required && [option.long, option.short].includes(before),
  );
  const all = async (): Promise<readonly string[]> => {
    if (valued !== undefined) return valued.argChoices ?? [];
    if (last.startsWith('-')) return [...options.flatMap(({ long }) => long ?? []), '--help'];
    if (command.commands.length > 0) return command.commands.map((one) => one.name());
    // Parse --data, because the available logs depend on the data directory.
    program.parseOptions(words.slice(0, -1));
    const { data } = program.opts<{ data: string }>();
    return (
      command.registeredArguments[0]?.argChoices ?? (await NAMES[command.name()]?.(data)) ?? []
    );
  };
  return (await all()).filter((word) => word.startsWith(last));
}
