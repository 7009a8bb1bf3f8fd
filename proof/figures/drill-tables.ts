import { durationText } from '../../common/terminal/reports.ts';
import { cellsOf, HEADS, type DrillFigures } from '../drills/results.ts';
import { markdown, withBlocks } from './markdown.ts';
import type { AllFigures, Circumstances } from './record.ts';

const ORIGIN = 'date, commit, load average';
const originOf = ({ date, commit, load }: Circumstances): string => `${date}, ${commit}, ${load}`;
const hardwareLine = (machine: string): string =>
  `Hardware: ${machine}, shared with the load generator.\n`;

/** Sorts drills by name, with the `no-fault` baseline first. */
const sortKey = ({ drill }: DrillFigures): string => (drill === 'no-fault' ? '' : drill);

/** Regenerates the tables of docs/reference/measurements.md. */
export function withTables(document: string, { stack, drills }: AllFigures): string {
  const idle =
    stack === null
      ? []
      : [
          `## Startup and idle usage\n\n\`npx holdfast measure stack\`. Hardware: ${stack.machine}.\n`,
          markdown([
            ['startup to the first write', 'memory of all processes (PSS)', 'idle CPU', ORIGIN],
            [
              `${stack.startSeconds.toFixed(1)} s`,
              `${Math.round(stack.mebibytes)} MiB`,
              `${(stack.cpu * 100).toFixed(0)}% of a core`,
              originOf(stack),
            ],
          ]),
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
    markdown([[...HEADS, ORIGIN], ...rows.map((one) => [...cellsOf(one), originOf(one)])]),
  ]);
  return withBlocks(document, () => [...idle, ...tables].join('\n'));
}

/** Formats the README's figure for each guarantee, keyed by the drill that checks it. */
const PROMISES: Readonly<Record<string, (figures: DrillFigures) => string>> = {
  'mysql-primary-kill': ({ wrong, runs, slowestWrite: [median, worst] }) =>
    `${wrong} lost or duplicated; maximum write latency ${durationText(median)}` +
    (runs === 1 ? '' : ` (median of ${runs} runs, worst ${durationText(worst)})`),
  'koa-kill': ({ failed, requests }) =>
    `${failed} of ${requests.toLocaleString('en')} requests failed`,
  'redis-all-kill': ({ wrong }) => `${wrong} consistency violations`,
  'all-kill': ({ heal }) =>
    heal === null ? 'recovery timed out' : `recovered in ${durationText(heal[0])}`,
};

/** Rewrites the last cell of each row of the README's table that names a drill. */
export function withPromises(readme: string, { drills }: AllFigures): string {
  const rows = /^(\|.*`npx holdfast drill ([a-z-]+)` *\|)[^|]*\|$/gm;
  return readme.replaceAll(rows, (line: string, start: string, name: string) => {
    const found = drills.find(({ target, drill }) => target === 'local' && drill === name);
    const figure = found === undefined ? undefined : PROMISES[name]?.(found);
    return figure === undefined ? line : `${start} ${figure} |`;
  });
}
