import assert from 'node:assert/strict';
import { test } from 'node:test';
import { invocationOf } from '../../cli/options/invocation.ts';
import { checkOptions } from './applicability.ts';
import { createScripts } from './program.ts';

/** Parses a command line, and returns the flags that have no effect in it. */
function superfluousIn(line: string): readonly string[] {
  const [name, ...args] = line.split(' ');
  const command = createScripts().commands.find((one) => one.name() === name) ?? assert.fail();
  command.args = command.parseOptions(args).operands;
  return checkOptions(invocationOf(command)).map((text) => text.split(' ')[0] ?? '');
}

test('the scripts warn about each option that has no effect, and about no other option', () => {
  for (const [line, ...flags] of [
    ['measure stack --json --runs 2', '--json', '--runs'],
    ['simulate --show --seed 2 --seeds 3', '--seeds'],
    ['bench capacity --pairs 1 --seconds 1 --gigabytes 2', '--gigabytes'],
    ['bench large-database --pairs 1 --seconds 1 --gigabytes 2', '--pairs', '--seconds'],
  ] as const)
    assert.deepEqual(superfluousIn(line).toSorted(), flags, line);
});
