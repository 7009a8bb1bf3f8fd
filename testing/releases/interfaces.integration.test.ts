/* The latest release's commands, options, settings and exports still exist. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Command } from 'commander';
import { ROOT } from '../../common/paths.ts';
import { checkOut, commitOf, missingFields, requiring } from './release.ts';

const COMMIT = commitOf('0.6.0');

/** The changelog has an upgrade step for each. */
const REMOVED_COMMANDS = ['bench', 'conformance', 'footprint', 'measure', 'simulate', 'site'];

function commandLines(command: Command): readonly string[] {
  const flags = command.options.flatMap(({ long, short }) => [long ?? '', short ?? '']);
  const kept = command.commands.filter((one) => !REMOVED_COMMANDS.includes(one.name()));
  return ['', ...flags, ...kept.flatMap(commandLines)].map((rest) => `${command.name()} ${rest}`);
}

async function interfacesOf(root: string): Promise<Set<string>> {
  const cli = (await import(join(root, 'cli/program.ts'))) as { createProgram(): Command };
  const names = new Set(commandLines(cli.createProgram()));
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    readonly exports: Readonly<Record<'./mysql-client' | './cdk8s', { readonly default: string }>>;
  };
  for (const module of ['./mysql-client', './cdk8s'] as const) {
    const source = exports[module].default.replace(/^\.\/lib\/(.*)\.js$/, '$1.ts');
    for (const name of Object.keys((await import(join(root, source))) as object))
      names.add(`${module} ${name}`);
  }
  return names;
}

test(
  'keeps every command, option and export of the latest release',
  requiring(COMMIT),
  async () => {
    const released = await interfacesOf(await checkOut(COMMIT));
    assert.ok(released.has('holdfast drill --slack') && released.has('./cdk8s Holdfast'));
    assert.deepEqual([...released.difference(await interfacesOf(ROOT))], []);
  },
);

for (const released of ['config/holdfast.schema.json', 'packaging/helm/values.schema.json'])
  test(`keeps every setting of the latest release's ${released}`, requiring(COMMIT), async () => {
    const missing = missingFields(
      readFileSync(join(await checkOut(COMMIT), released), 'utf8'),
      readFileSync(join(ROOT, 'packaging/helm/values.schema.json'), 'utf8'),
    );
    assert.deepEqual(
      missing.filter((path) => /properties\.\w+$/.test(path)),
      [],
    );
  });
