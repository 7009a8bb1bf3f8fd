import { durationText } from '../../../common/terminal/reports.ts';
import type { DrillFigures } from '../../../drills/results.ts';
import { LABELS } from '../../bench/peers/labels.ts';
import { markdown, withBlocks } from './markdown.ts';
import type { AllFigures, Circumstances } from './record.ts';

const originOf = (results: readonly Circumstances[]): string =>
  `<sub>Measured at ${[...new Set(results.map(({ commit, date }) => `${commit} on ${date}`))].join('; ')}</sub>\n`;
const hardwareLine = (machine: string): string =>
  `Hardware: ${machine}, shared with the load generator.\n`;

/** Sorts drills by name, with the `no-fault` baseline first. */
const sortKey = ({ drill }: DrillFigures): string => (drill === 'no-fault' ? '' : drill);

const countsTable = (drills: readonly DrillFigures[]): string =>
  markdown([
    [
      'drill',
      'runs',
      'runs passed',
      'requests',
      'failed',
      'failed on the faulty nginx',
      'consistency violations',
    ],
    ...drills.map(({ drill, runs, passed, requests, failed, failedOnVictim, wrong }) => [
      drill,
      ...[runs, passed, requests, failed, failedOnVictim, wrong].map((count) =>
        count.toLocaleString('en'),
      ),
    ]),
  ]);

/** A drill with several runs gets one line for the median, and one for the worst value. */
const durationsTable = (drills: readonly DrillFigures[]): string =>
  markdown([
    ['drill', 'write gap', 'maximum write latency', 'maximum read latency', 'recovery time'],
    ...drills.flatMap(({ drill, runs, writeGap, slowestWrite, slowestRead, heal }) => {
      const line = (title: string, index: 0 | 1): readonly string[] => [
        title,
        ...[writeGap, slowestWrite, slowestRead, heal].map((time) =>
          time === null ? 'timed out' : durationText(time[index]),
        ),
      ];
      return runs === 1
        ? [line(drill, 0)]
        : [line(`${drill}, median`, 0), line(`${drill}, worst`, 1)];
    }),
  ]);

/** Regenerates the tables of docs/reference/measurements.md. */
export function withTables(document: string, { stack, drills }: AllFigures): string {
  const idle =
    stack === null
      ? []
      : [
          `## Startup and idle usage\n\n\`npm run measure -- stack\`. Hardware: ${stack.machine}.\n`,
          markdown([
            ['startup to the first write', 'memory of all processes (PSS)', 'idle CPU'],
            [
              `${stack.startSeconds.toFixed(1)} s`,
              `${Math.round(stack.mebibytes)} MiB`,
              `${(stack.cpu * 100).toFixed(0)}% of a core`,
            ],
          ]),
          originOf([stack]),
        ];
  const groups = Map.groupBy(
    drills.toSorted((a, b) => sortKey(a).localeCompare(sortKey(b), 'en')),
    ({ target, machine }) =>
      (target === 'kubernetes'
        ? '## Drills on Kubernetes\n\n`npx holdfast drill DRILL --runs N --target kubernetes`. '
        : '## Drills on one machine\n\n`npx holdfast drill DRILL --runs N`. ') +
      hardwareLine(machine),
  );
  const tables = [...groups].flatMap(([title, rows]) => [
    title,
    countsTable(rows),
    durationsTable(rows),
    originOf(rows),
  ]);
  return withBlocks(document, () => [...idle, ...tables].join('\n'));
}

/** Formats the README's figure for each guarantee, keyed by the drill that checks it. */
const PROMISES: Readonly<Record<string, (figures: DrillFigures) => string>> = {
  'mysql-primary-kill': ({ wrong }) => `${wrong} lost or duplicated`,
  'power-cut': ({ wrong }) => `${wrong} lost or duplicated`,
  'koa-kill': ({ failed, requests }) =>
    `${failed} of ${requests.toLocaleString('en')} requests failed`,
  'redis-all-kill': ({ wrong }) => `${wrong} consistency violations`,
  'all-kill': ({ heal }) =>
    heal === null ? 'recovery timed out' : `recovered in ${durationText(heal[0])}`,
};

/** Rewrites the README's failover time, which is the write gap of one client in the default mode. */
function withHeadline(readme: string, rates: AllFigures['rates'] = []): string {
  const gap = rates
    .find(({ name }) => name === 'peers-kill')
    ?.rows.find(({ what }) => what === LABELS.synced);
  return gap === undefined
    ? readme
    : readme.replace(/(?<=\*\*writes resume in )[^*]+/, durationText(gap.value));
}

/** Rewrites the README's failover time, and the last cell of each table row that names a drill. */
export function withPromises(readme: string, { drills, rates }: AllFigures): string {
  const rows = /^(\|.*\| `([a-z-]+)` \|)[^|\n]*\|$/gm;
  return withHeadline(readme, rates).replaceAll(
    rows,
    (line: string, start: string, name: string) => {
      const found = drills.find(({ target, drill }) => target === 'local' && drill === name);
      const figure = found === undefined ? undefined : PROMISES[name]?.(found);
      return figure === undefined ? line : `${start} ${figure} |`;
    },
  );
}
