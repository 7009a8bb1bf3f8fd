import { join } from 'node:path';
import { test } from 'node:test';
import { FIELDS, type Field } from './fields.ts';
import { PROTECTED_OPTIONS } from './mysql-options.ts';

const AS_IS = { serializers: [(text: string) => text] };

const code = (value: unknown) =>
  value === '' ? 'empty' : `\`${typeof value === 'string' ? value : JSON.stringify(value)}\``;

function rowOf({ path, node }: Field) {
  const range = node['type'] === 'integer' ? ` ${node['minimum']} to ${node['maximum']}.` : '';
  const choices = ((node['enum'] ?? []) as string[]).map(code);
  const isExplained = choices.every((choice) => node.description?.includes(choice));
  const words = isExplained ? '' : ` One of ${choices.join(', ')}.`;
  const local = node.localDefault === undefined ? '' : `; locally ${code(node.localDefault)}`;
  const variable = node.variable === undefined ? '' : ` Locally also ${code(node.variable)}.`;
  const secret = node.secret === true ? ' Not accepted in the YAML file.' : '';
  return `| ${code(path)} | ${code(node.default)}${local} | ${node.description}${range}${words}${variable}${secret} |`;
}

const RESOURCE = /esources\.(cpu|memory)$/;
const resources = Map.groupBy(
  FIELDS.filter(({ path }) => RESOURCE.test(path)),
  ({ path }) => path.replace(/\.\w+$/, ''),
);
const needRestart = FIELDS.filter(({ node }) => node.needsRestart === true);

const table = (platform: Field['platform']) =>
  [
    '| setting | default | description |',
    '|---|---|---|',
    ...FIELDS.filter((field) => field.platform === platform && !RESOURCE.test(field.path)).map(
      rowOf,
    ),
  ].join('\n');

test('docs/reference/configuration.md is up to date', (t) => {
  const page = `# Configuration reference

<!-- Generated from common/config/schema.ts by npm run docs. -->

The [guide](../guides/configuration.md) explains how to apply a change. A local stack must be stopped and started for
${needRestart.map(({ path }) => code(path)).join(', ')}.

## Both platforms

${table(undefined)}

## Local stack

${table('local')}

### Local ports

| offset from \`local.basePort\` | used by |
|---|---|
| 0 to 2, 10 to 12 | MySQL members, and their admin ports |
| 6, 7 | the gateway's read-write and read-only ports, by default |
| 20 to 28, 30 to 38 | Redis servers, Sentinels |
| 20 to 22 on 127.0.0.2 | [mysqld_exporter](../guides/monitoring.md#mysqls-own-metrics) |
| 29, 39, 78 | gateway metrics |
| 40 to 49, then 3 to 5, 8, 9, 13 to 19 | API processes |
| 50 to 59, then 61 to 69, 73 to 75 | their metrics |
| 60 | the operator |
| 61 to 69 on 127.0.0.2 | [sync proxies](../internals/durability.md#group-sync), three ports for each member |
| 70, 71, 72, 76 | the supervisor, the dashboard, backups, the migration follower |
| 79, 85 to 89 | the virtual IP |
| 80 to 84 | nginx health checks |

On systems other than Linux, the sync proxies use offsets 90 to 98 on 127.0.0.1.
Shard 1 starts at offset 200, and each further shard 100 higher.

## Kubernetes

${table('kubernetes')}

### Container resources

Resources and sizes take any Kubernetes quantity. \`cpu\` is a request without a limit. \`memory\` is both request and
limit, rounded up to whole MiB.

| setting | \`cpu\` | \`memory\` |
|---|---|---|
${[...resources].map(([path, fields]) => `| ${code(path)} | ${fields.map(({ node }) => code(node.default)).join(' | ')} |`).join('\n')}

## Protected MySQL options

\`mysql.config\` refuses these options, also with dashes, with a prefix such as \`loose_\` or \`skip_\`, and under their older
\`master\` and \`slave\` names. It also refuses \`NO_BACKSLASH_ESCAPES\` in \`sql_mode\`, and an \`innodb_flush_method\` other than
\`fsync\`, \`O_DIRECT\` and \`O_DSYNC\`.

| protected because | options |
|---|---|
${PROTECTED_OPTIONS.map(({ reason, names }) => `| ${reason} | ${names.map(code).join(', ')} |`).join('\n')}
`;
  t.assert.fileSnapshot(
    page,
    join(import.meta.dirname, '../../docs/reference/configuration.md'),
    AS_IS,
  );
});
