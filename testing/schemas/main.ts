/*
 * Runs generated schemas through a stack, or prints them. For example:
 *   node testing/schemas/main.ts --seeds 17-20 --paths replication,import
 *   node testing/schemas/main.ts --seeds 17 --print
 */

import { parseArgs } from 'node:util';
import { print } from '../../common/terminal/command.ts';
import { generateSchema } from '../../drills/sql/schemas/generate.ts';
import { richest, runSchemas } from './run.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1-200' },
    paths: { type: 'string' },
    tables: { type: 'string', default: '1' },
    print: { type: 'boolean' },
  },
});

// Exiting stops the stack.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const seeds = values.seeds.split(',').flatMap((range) => {
  const [first = 0, last = first] = range.split('-').map(Number);
  return Array.from({ length: last - first + 1 }, (_, at) => first + at);
});
const schemas = new Map(seeds.map((seed) => [seed, generateSchema(seed)]));

if (values.print === true) {
  for (const session of [...schemas.values()].flat())
    print(`-- A new session\n${session.join(';\n')};`);
} else {
  const paths = values.paths?.split(',');
  const findings = await runSchemas({
    schemas,
    paths,
    tables: (content) => richest(content, Number(values.tables)),
    log: print,
  });
  print(`${findings.length} findings`);
  process.exit(findings.length === 0 ? 0 : 1);
}
