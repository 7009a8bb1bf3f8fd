import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Command } from 'commander';
import { ROOT } from '../../common/paths.ts';
import { loadHarness } from '../../testing/oracle/servers/cluster.ts';
import { checkOut, missingFields, requiring } from '../../testing/releases/release.ts';

/** The public modules of release 0.2, which the manuals tell users to import. */
const OF_0_2 = [
  'common/mysql-client/index.ts',
  'service/resource/resource.ts',
  'service/resource/field-types.ts',
];
const SINCE_0_3 = [...OF_0_2, 'charts-ts/index.ts'];
const MODULES = {
  '9b3843c': OF_0_2,
  '033fbba': SINCE_0_3,
  a998e23a: SINCE_0_3,
  ba9cf0ad: SINCE_0_3,
};

function commandLines(command: Command): readonly string[] {
  const flags = command.options.flatMap(({ long, short }) => [long ?? '', short ?? '']);
  const rest = ['', ...flags, ...command.commands.flatMap(commandLines)];
  return [command.name(), ...command.aliases()].flatMap((name) =>
    rest.map((one) => `${name} ${one}`),
  );
}

async function interfacesOf(root: string, modules: readonly string[]): Promise<Set<string>> {
  const cli = (await import(join(root, 'cli/program.ts'))) as { createProgram(): Command };
  const names = new Set(commandLines(cli.createProgram()));
  for (const file of modules)
    for (const name of Object.keys((await import(join(root, file))) as object))
      names.add(`${file} ${name}`);
  return names;
}

for (const [commit, modules] of Object.entries(MODULES))
  test(
    `the current version still has every command, flag and export of the release at commit ${commit}`,
    requiring(commit),
    async () => {
      const released = await interfacesOf(await checkOut(commit), modules);
      assert.ok(released.has('holdfast drill --slack'));
      assert.deepEqual([...released.difference(await interfacesOf(ROOT, modules))], []);
    },
  );

const SETTINGS = 'common/config/holdfast.schema.json';
for (const [commit, schema] of [
  ['033fbba', SETTINGS],
  ['a998e23a', SETTINGS],
  ['ba9cf0ad', SETTINGS],
  ['ba9cf0ad', 'packaging/helm/values.schema.json'],
] as const)
  test(
    `the current version still has every setting in ${schema} of the release at commit ${commit}`,
    requiring(commit),
    async () => {
      const schemaOf = (root: string): string => readFileSync(join(root, schema), 'utf8');
      const missing = missingFields(schemaOf(await checkOut(commit)), schemaOf(ROOT));
      assert.deepEqual(
        missing.filter((path) => /properties\.\w+$/.test(path)),
        [],
      );
    },
  );

for (const commit of ['beffd0c', ...Object.keys(MODULES)])
  test(
    `the current version still has every script that the release at commit ${commit} runs in its pods`,
    requiring(commit),
    async () => {
      const sources = join(
        await checkOut(commit),
        '{charts-ts/components,charts-ts/helm,kubectl}/!(*.test).ts',
      );
      const programs = globSync(sources).flatMap(
        (file) => readFileSync(file, 'utf8').match(/(?<='|node |[}\d] )\w+\/[\w/-]+\.ts\b/g) ?? [],
      );
      assert.ok(programs.includes('operator/main.ts'));
      assert.deepEqual(
        programs.filter((file) => !existsSync(join(ROOT, file))),
        [],
      );
    },
  );

test(
  "the oracle's --checkout option loads the test harness of an earlier release instead of the current one",
  requiring('a998e23a'),
  async () => {
    const released = await loadHarness(await checkOut('a998e23a'));
    assert.equal(typeof released.start, 'function');
    assert.notEqual(released, await loadHarness(ROOT));
  },
);
