import { figure, type Row } from '../../bench/results.ts';
import type { Table } from './markdown.ts';
import type { Figure, MeasuredCase } from './record.ts';

/** One way to show the results of benchmark cases. */
export interface Layout {
  /** Whether the table shows a row. */
  readonly shows: (row: Figure) => boolean;
  /** What the table shows of a row, besides its name, value and unit. */
  readonly fields: readonly (keyof Figure)[];
  /** @param cases have only the rows that the table shows, and `all` has their other rows too */
  readonly table: (cases: readonly MeasuredCase[], all: readonly Figure[]) => Table;
}

const distinct = (texts: readonly string[]): readonly string[] => [...new Set(texts)];

const quantity = (value: number, unit: Row['unit']): string =>
  unit === 'count' ? String(Math.round(value)) : `${figure(value)} ${unit}`;

const DATA_SIZE = /(?:^|, )([\d.]+ [MG]B)$/;

/** Whether the result's baseline is the same measurement on a smaller database. */
const comparesSizes = ({ beside }: Figure): boolean => DATA_SIZE.test(beside?.what ?? '');

/** A line for each result or baseline. Omits empty columns, and what {@link bySize} shows. */
const list: Layout = {
  shows: (row) => !comparesSizes(row),
  fields: ['range', 'beside'],
  table: (cases) => {
    const lines = cases
      .flatMap(({ rows }) => rows)
      .flatMap(({ what, value, unit, range, beside }) => [
        [what, quantity(value, unit), ...(range?.map((one) => quantity(one, unit)) ?? ['', ''])],
        ...(beside ? [[beside.what, quantity(beside.value, unit), '', '']] : []),
      ]);
    const isUsed = (_: string, column: number): boolean => lines.some((one) => one[column] !== '');
    return [['measurement', 'result', 'lowest', 'highest'], ...lines].map((line) =>
      line.filter(isUsed),
    );
  },
};

/** The results in one unit, with a column for each database size. */
const bySize = (title: string, unit: Row['unit']): Layout => ({
  shows: (row) => comparesSizes(row) && row.unit === unit,
  fields: ['beside'],
  table: (cases, all) => {
    const rows = cases.flatMap((one) => one.rows);
    const largerSize = all.map(({ what }) => DATA_SIZE.exec(what)?.[1]).find(Boolean);
    const lines = rows.map(({ what, value, beside }) => [
      what.replace(DATA_SIZE, ''),
      quantity(beside?.value ?? NaN, unit),
      quantity(value, unit),
    ]);
    return [[title, `with ${rows[0]?.beside?.what}`, `with ${largerSize}`], ...lines];
  },
});

/** One quantity, with a line for each system and a column for each case. */
const matrix = (title: string, key: 'value' | 'cpuUs' | 'proxyCpuUs'): Layout => ({
  shows: (row) => row[key] !== undefined,
  fields: [key],
  table: (cases) => {
    const systems = distinct(cases.flatMap(({ rows }) => rows.map(({ what }) => what)));
    const lines = systems.map((system) => [
      system,
      ...cases.map(({ rows }) => {
        const value = rows.find(({ what }) => what === system)?.[key];
        return value === undefined ? '' : figure(value);
      }),
    ]);
    return [[title, ...cases.map(({ name }) => `\`${name}\``)], ...lines];
  },
});

/** A table of results that are named "LINE, COLUMN". */
const grid = (
  title: string,
  fields: Layout['fields'],
  textOf: (row: Figure) => string,
): Layout => ({
  shows: ({ what }) => what.includes(', '),
  fields,
  table: (cases) => {
    const cells = cases
      .flatMap(({ rows }) => rows)
      .map((row) => {
        const [line = '', column = ''] = row.what.replace('web-1', 'web').split(', ');
        return { line, column, text: textOf(row) };
      });
    const heads = distinct(cells.map(({ column }) => column));
    const lines = [...Map.groupBy(cells, ({ line }) => line)].map(([line, own]) => [
      line,
      ...heads.map((head) => own.find(({ column }) => column === head)?.text ?? ''),
    ]);
    return [[title, ...heads], ...lines];
  },
});

// Idle usage was subtracted from each cost, so noise can make a small one negative.
const costs = grid('request', [], ({ value }) =>
  Math.max(0, Math.round(value)).toLocaleString('en'),
);

const ratios = grid(
  'time ÷ direct',
  ['beside'],
  ({ value, unit, beside }) =>
    `${(value / (beside?.value ?? NaN)).toFixed(1)} (${quantity(value, unit)})`,
);

const LAYOUTS: Readonly<Record<string, Layout>> = {
  list,
  ratios,
  costs,
  sizes: { ...list, shows: ({ unit }) => unit === 'bytes' },
  throughput: matrix('transactions per second', 'value'),
  cpu: matrix('total CPU µs per transaction', 'cpuUs'),
  'proxy-cpu': matrix('proxy CPU µs per transaction', 'proxyCpuUs'),
  durations: bySize('duration', 's'),
  memory: bySize('memory', 'MB'),
};

/** @throws Error if there is no such layout */
export function layoutNamed(name: string): Layout {
  const layout = LAYOUTS[name];
  if (layout === undefined)
    throw new Error(`Unknown layout "${name}". Use one of: ${Object.keys(LAYOUTS).join(', ')}.`);
  return layout;
}
