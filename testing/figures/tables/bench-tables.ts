import { figure, type Row } from '../../bench/results.ts';
import { fleetTable } from './fleet-table.ts';
import { markdown, withBlocks } from './markdown.ts';
import type { AllFigures, MeasuredCase } from './record.ts';

type Table = readonly (readonly string[])[];

const distinct = (texts: readonly string[]): readonly string[] => [...new Set(texts)];

const quantity = (value: number, unit: Row['unit']): string =>
  unit === 'count' ? String(Math.round(value)) : `${figure(value)} ${unit}`;

const DATA_SIZE = /(?:^|, )([\d.]+ [MG]B)$/;

/** Whether the result's baseline is the same measurement on a smaller database. */
const comparesSizes = ({ beside }: Row): boolean => DATA_SIZE.test(beside?.what ?? '');

/**
 * Builds a table with one line per benchmark result or baseline. Omits empty columns, and the
 * results that compare database sizes, which {@link bySize} shows.
 */
function list(cases: readonly MeasuredCase[]): Table {
  const rows = cases.flatMap((one) => one.rows);
  const lines = rows
    .filter((row) => !comparesSizes(row))
    .flatMap(({ what, value, unit, range, beside }) => {
      const extremes = range.map((one) => (range[0] === range[1] ? '' : quantity(one, unit)));
      const line = [what, quantity(value, unit), ...extremes];
      // A baseline named "limit" is a target of the benchmark, not a measurement.
      if (beside === undefined || beside.what === 'limit') return [line];
      if (rows.some((row) => row.what === beside.what)) return [line];
      return [line, [beside.what, quantity(beside.value, unit), '', '']];
    });
  const isUsed = (_: string, column: number): boolean => lines.some((line) => line[column] !== '');
  return [['measurement', 'result', 'lowest', 'highest'], ...lines].map((line) =>
    line.filter(isUsed),
  );
}

/**
 * Matches the results that are left out of the documentation's tables. They remain in
 * measurements.json and the benchmark's output.
 */
const DETAIL = /, (?:CPU time|longest upload interval)$/;

/** Creates a table layout for the results in one unit, with a column per database size. */
const bySize =
  (title: string, unit: Row['unit']) =>
  (cases: readonly MeasuredCase[]): Table => {
    const rows = cases.flatMap((one) => one.rows).filter(comparesSizes);
    const largerSize = rows.map(({ what }) => DATA_SIZE.exec(what)?.[1]).find(Boolean);
    const lines = rows
      .filter((row) => row.unit === unit && !DETAIL.test(row.what))
      .map(({ what, value, beside }) => [
        what.replace(DATA_SIZE, ''),
        quantity(beside?.value ?? NaN, unit),
        quantity(value, unit),
      ]);
    return [[title, `with ${rows[0]?.beside?.what}`, `with ${largerSize}`], ...lines];
  };

/** Creates a table layout for one quantity, with a line per system and a column per case. */
const matrix =
  (title: string, key: 'value' | 'cpuUs' | 'proxyCpuUs') =>
  (cases: readonly MeasuredCase[]): Table => {
    const rows = cases.flatMap((one) => one.rows).filter((row) => row[key] !== undefined);
    const lines = distinct(rows.map(({ what }) => what)).map((system) => [
      system,
      ...cases.map((one) => {
        const value = one.rows.find(({ what }) => what === system)?.[key];
        return value === undefined ? '' : figure(value);
      }),
    ]);
    return [[title, ...cases.map(({ name }) => `\`${name}\``)], ...lines];
  };

/** A table layout with one line per workload, built from results named "WORKLOAD, COST". */
function costs(cases: readonly MeasuredCase[]): Table {
  const cells = cases
    .flatMap(({ rows }) => rows)
    .flatMap(({ what, value }) => {
      const [workload = '', cost] = what.replace('web-1', 'web').split(', ');
      // Clamp to zero: idle usage was subtracted from each cost, so noise can make a small one
      // negative.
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

const LAYOUTS = new Map(
  Object.entries({
    list,
    costs,
    sizes,
    throughput: matrix('transactions per second', 'value'),
    cpu: matrix('total CPU µs per transaction', 'cpuUs'),
    'proxy-cpu': matrix('proxy CPU µs per transaction', 'proxyCpuUs'),
    durations: bySize('duration', 's'),
    memory: bySize('memory', 'MB'),
  }),
);

const originOf = ({ options, commit, machine }: MeasuredCase): string =>
  `\`${options}\` at ${commit} on ${machine}`;

/** Regenerates each block that is marked `<!-- measured LAYOUT CASE… -->`. */
export const withRates = (document: string, all: AllFigures): string =>
  withBlocks(document, ([name = '', ...names]) => {
    if (name === 'fleet') return fleetTable(all);
    const { rates = [] } = all;
    const layout = LAYOUTS.get(name);
    if (layout === undefined)
      throw new Error(`Unknown layout "${name}". Use one of: ${[...LAYOUTS.keys()].join(', ')}.`);
    const cases = names.flatMap((wanted) => rates.filter((one) => one.name === wanted));
    if (cases.length === 0) return 'Not measured: run `npm run figures`.\n';
    return `${markdown(layout(cases))}\n<sub>${distinct(cases.map(originOf)).join('; ')}</sub>\n`;
  });
