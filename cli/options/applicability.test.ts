import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Command } from 'commander';
import { createProgram } from '../program.ts';
import { checkOptions } from './applicability.ts';
import { invocationOf } from './invocation.ts';

const withDescendants = (command: Command): readonly Command[] => [
  command,
  ...command.commands.flatMap(withDescendants),
];

/** Parses a command line and returns its warnings, without running the command. */
async function warningsOf(line: string): Promise<readonly string[]> {
  const program = createProgram().configureOutput({ writeErr: () => undefined });
  let warnings: readonly string[] = [];
  for (const command of withDescendants(program).slice(1))
    command.action(() => void (warnings = checkOptions(invocationOf(command))));
  await program.parseAsync(line.split(' '), { from: 'user' });
  return warnings;
}
process.stdout.setMaxListeners(0);

/** Command lines, each with the flags that have no effect in it. */
const SUPERFLUOUS: readonly (readonly [line: string, ...flags: string[]])[] = [
  ['status'],
  ['status --target local --data d --json'],
  ['status --target kubernetes -n shop'],
  ['status --target kubernetes --data d', '--data'],
  ['status --target local -n shop', '--namespace'],
  ['backup list --data d -n shop', '--namespace'],
  ['synth -n shop'],
  ['adopt -n shop'],
  ['uninstall --target kubernetes -n shop --data d', '--data'],
  ['uninstall --yes', '--yes'],
  ['uninstall --delete-data --yes'],
  ['synth --data d --target kubernetes -n shop', '--data', '--target'],
  ['completion bash --data d', '--data'],
  ['completion bash -- --data d logs w'],
  ['dashboard --port 1', '--port'],
  ['dashboard --read-only --port 1'],
  ['dashboard a.jsonl --read-only', '--read-only'],
  ['dashboard a.jsonl --port 1 -n shop', '--namespace'],
  ['dashboard --target kubernetes --port 1'],
  ['logs -f', '--follow'],
  ['logs web-0 -f'],
  ['import a.sql --check --replace --database shop', '--replace'],
  ['monitoring dashboard --name shop', '--name'],
  ['upgrade-mysql --data d --check --replicas-only', '--replicas-only'],
  ['drill --json', '--json'],
  ['drill koa-kill --data d', '--data'],
  ['drill koa-kill --data d --here --slack 2'],
  ['drill koa-kill --no-time-limits --slack 2', '--slack'],
  ['drill all --minutes 1', '--minutes'],
  ['drill cpu-shortage-kill --minutes 1'],
  ['drill all --target kubernetes --here --url u', '--here'],
  ['chaos --data d --slack 2', '--data'],
  ['history a.jsonl --data d -n shop', '--data', '--namespace'],
];

test('the CLI warns about each option that has no effect on the given command, and about no other option', async () => {
  for (const [line, ...flags] of SUPERFLUOUS) {
    const warned = (await warningsOf(line)).map((text) => text.split(' has no effect ')[0]);
    assert.deepEqual(warned, flags, line);
  }
});

test('a command refuses to act on the local stack when given a Kubernetes option such as --namespace', async () => {
  for (const [line, message] of [
    ['reload --target kubernetes', /npx holdfast synth, then kubectl apply/],
    ['switchover -n shop', /Add --target kubernetes, or omit --namespace\.$/],
    ['reset --yes -n shop', /would act on a local one\. Omit --namespace\.$/],
    ['drill all --url u', /Add --target kubernetes, or omit --url\.$/],
  ] as const)
    await assert.rejects(warningsOf(line), { message }, line);
});

test('a command for Kubernetes refuses options that select a local installation', async () => {
  for (const line of ['uninstall --delete-data --data d', 'adopt --target local'])
    await assert.rejects(warningsOf(line), { message: /acts only on Kubernetes/ }, line);
});
