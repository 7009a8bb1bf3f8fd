import { Problem } from '../../common/errors/problem.ts';
import { runProgram } from './kubectl.ts';

/**
 * Faults that kubectl cannot inject, and the environment variable in which the user supplies a
 * shell command for each.
 */
export const COMMANDS = {
  'node-kill': 'HOLDFAST_NODE_KILL',
  'node-start': 'HOLDFAST_NODE_START',
  'node-cut': 'HOLDFAST_NODE_CUT',
  'node-heal': 'HOLDFAST_NODE_HEAL',
  'node-pause': 'HOLDFAST_NODE_PAUSE',
  'node-resume': 'HOLDFAST_NODE_RESUME',
  'node-throttle': 'HOLDFAST_NODE_THROTTLE',
  'node-unthrottle': 'HOLDFAST_NODE_UNTHROTTLE',
  'api-stop': 'HOLDFAST_API_STOP',
  'api-start': 'HOLDFAST_API_START',
} as const;

export type CommandName = keyof typeof COMMANDS;

/** The command templates that the user has supplied. */
export type Commands = Partial<Readonly<Record<CommandName, string>>>;

/** The timeout for a user-supplied fault command. It is long enough for a node to start. */
const TIMEOUT_MS = 120_000;

/**
 * Returns the shell command with `{node}` filled in.
 * @throws Problem if the user has not supplied the command
 */
export function commandLine(commands: Commands, name: CommandName, node: string): string {
  const template = commands[name];
  if (template !== undefined) return template.replaceAll('{node}', node);
  const example = `${COMMANDS[name]}='COMMAND${name.startsWith('node') ? ' {node}' : ''}'`;
  throw new Problem(
    `This drill needs ${example} in its environment, because kubectl cannot inject this fault.`,
  );
}

/**
 * Checks that the user has supplied these commands. Call it before injecting a fault.
 * @throws Problem if one is missing
 */
export function requireCommands(commands: Commands, ...names: readonly CommandName[]): void {
  for (const name of names) commandLine(commands, name, '');
}

export async function runCommand(commands: Commands, name: CommandName, node = ''): Promise<void> {
  // Do not pass the drill's abort signal: an interrupted drill must still undo its fault.
  await runProgram(['sh', '-c', commandLine(commands, name, node)], { timeoutMs: TIMEOUT_MS });
}
