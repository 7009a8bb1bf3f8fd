import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { commandLine, requireCommands, runCommand } from './commands.ts';

test('replaces {node} in a command with the name of the node', () => {
  const commands = { 'node-kill': 'n={node}; off "${n#node}" {node}' };
  assert.equal(commandLine(commands, 'node-kill', 'node2'), 'n=node2; off "${n#node}" node2');
});

test('if a drill needs a shell command that is not configured, the error names the environment variable to set', () => {
  assert.throws(
    () => requireCommands({ 'node-kill': 'off {node}' }, 'node-kill', 'node-start'),
    /This drill needs HOLDFAST_NODE_START='COMMAND \{node\}' in its environment/,
  );
  assert.throws(
    () => requireCommands({}, 'api-stop'),
    /This drill needs HOLDFAST_API_STOP='COMMAND' in/,
  );
});

test("a drill's command runs in a shell, and a failed command throws an error that includes the command's stderr", async () => {
  const directory = temporaryDirectory('holdfast-commands-');
  const commands = {
    'node-cut': `printf '%s' "{node}" >${directory}/cut`,
    'node-heal': 'echo "no such node: {node}" >&2; exit 3',
  };
  await runCommand(commands, 'node-cut', 'node2');
  assert.equal(readFileSync(join(directory, 'cut'), 'utf8'), 'node2');
  await assert.rejects(runCommand(commands, 'node-heal', 'node9'), /failed: no such node: node9$/);
});
