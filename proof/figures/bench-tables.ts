import { figure, rowsOf, type Row } from '../bench/results.ts';
import { markdown, withBlocks } from './markdown.ts';
import type { AllFigures, MeasuredCase } from './record.ts';

type Table = readonly (readonly string[])[];

const distinct = (texts: readonly string[]): readonly string[] => [...new Set(texts)];

/** A table layout with one line per result. Columns that are always empty are omitted. */
function list(cases: readonly MeasuredCase[]): Table {
  const lines = cases
    .flatMap((one) => rowsOf({ ...one, rows: one.rows.filter(isPublished) }))
    .map(([, result = '', baseline = '', , ratio = '', target = '']) => [
      result,
      baseline,
      target === '' ? '' : `${ratio}, ${target}`,
    ]);
  const isUsed = (_: string, column: number): boolean => lines.some((line) => line[column] !== '');
  return [['result', 'baseline', 'paired ratio, target'], ...lines].map((line) =>
    line.filter(isUsed),
  );
}

const isPublished = ({ what }: Row): boolean => !what.endsWith('load average');

/** A table layout with a line per subject and a column per case, followed by the targets. */
function matrix(cases: readonly MeasuredCase[]): Table {
  const rows = cases.flatMap((one) => one.rows);
  const lines = (titleOf: (row: Row) => string, cellOf: (row: Row) => string): Table =>
    distinct(rows.map(titleOf))
      .filter((title) => title !== '')
      .map((title) => [
        title,
        ...cases.map(
          (one) => one.rows.filter((row) => titleOf(row) === title).map(cellOf)[0] ?? '',
        ),
      ]);
  return [
    ['', ...cases.map(({ name }) => `\`${name}\``)],
    ...lines(({ what }) => what, valueCell),
    ...lines(
      ({ what, beside, target }) => (target ? `*${what} ÷ ${beside?.what}*` : ''),
      targetCell,
    ),
  ];
}

function valueCell({ value, unit, cpuUs, proxyCpuUs }: Row): string {
  const cpu = [cpuUs, proxyCpuUs].filter((one) => one !== undefined).map(figure);
  const rate = figure(value) + (unit === 'transactions/s' ? '/s' : ` ${unit}`);
  return cpu.length === 0 ? rate : `${rate} (${cpu.join('; ')})`;
}

const targetCell = (row: Row): string =>
  rowsOf({ name: '', rows: [row] })
    .flat()
    .slice(-2)
    .join(', ');

/** A table layout with one line per workload, built from results named "WORKLOAD, COST". */
function costs(cases: readonly MeasuredCase[]): Table {
  const cells = cases
    .flatMap(({ rows }) => rows)
    .flatMap(({ what, value }) => {
      const [workload = '', cost] = what.replace('web-1', 'web').split(', ');
      // Idle usage is subtracted, so noise can make a small cost negative.
      return cost === undefined ? [] : [{ workload, cost, value: Math.max(0, Math.round(value)) }];
    });
  const heads = distinct(cells.map(({ cost }) => cost));
  const lines = [...Map.groupBy(cells, ({ workload }) => workload)].map(([workload, own]) => [
    workload,
    ...heads.map((head) => own.find(({ cost }) => cost === head)?.value.toLocaleString('en') ?? ''),
  ]);
  return [['request', ...heads], ...lines];
}

const sizes = (cases: readonly MeasuredCase[]): Table =>
  list(cases.map((one) => ({ ...one, rows: one.rows.filter(({ unit }) => unit === 'bytes') })));

const LAYOUTS = new Map(Object.entries({ list, matrix, costs, sizes }));

const originOf = ({ options, commit, machine }: MeasuredCase): string =>
  `\`${options}\` at ${commit} on ${machine}`;

/** Regenerates each block that is marked `<!-- measured LAYOUT CASE… -->`. */
export const withRates = (document: string, { rates = [] }: AllFigures): string =>
  withBlocks(document, ([name = '', ...names]) => {
    const layout = LAYOUTS.get(name);
    if (layout === undefined)
      throw new Error(`Unknown layout "${name}". Use one of: ${[...LAYOUTS.keys()].join(', ')}.`);
    const cases = names.flatMap((wanted) => rates.filter((one) => one.name === wanted));
    if (cases.length === 0) return 'Not measured: run `npm run figures`.\n';
    return `${markdown(layout(cases))}\n<sub>${distinct(cases.map(originOf)).join('; ')}</sub>\n`;
  });
