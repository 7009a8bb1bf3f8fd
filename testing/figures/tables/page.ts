/*
 * The generated blocks of docs/reference/performance.md. A block begins with
 * `<!-- measured LAYOUT,… CASE… -->`, or with `drills`, `stack` or `fleet` instead of layouts.
 */
import { layoutNamed } from './bench-tables.ts';
import { drillTables, fleetTable, stackTable } from './drill-tables.ts';
import { markdown, type Table } from './markdown.ts';
import type { AllFigures, Figure, MeasuredCase, Origin } from './record.ts';

const BLOCK = /^<!-- measured (\S+)(.*?) -->$[^]*?^<!-- \/measured -->$/gm;

/** Formats tables, and adds a line that says how and where they were measured. */
function withOrigin(
  tables: readonly Table[],
  results: readonly (Origin & { readonly options?: string })[],
): string {
  const origins = results.map(
    ({ options, commit, machine }) =>
      `${options === undefined ? 'Measured' : `\`${options}\``} at ${commit} on ${machine}`,
  );
  return [...tables.map(markdown), `<sub>${[...new Set(origins)].join('; ')}</sub>\n`].join('\n');
}

function blockOf(kind: string, names: readonly string[], all: AllFigures): string {
  if (kind === 'fleet') return markdown(fleetTable(all.fleet));
  if (kind === 'stack') return withOrigin([stackTable(all.stack)], [all.stack]);
  if (kind === 'drills') return withOrigin(drillTables(all.drills), all.drills);
  const layouts = kind.split(',').map(layoutNamed);
  const cases = names.flatMap((wanted) => all.rates.filter(({ name }) => name === wanted));
  if (cases.length === 0) return 'Not measured: run `npm run figures`.\n';
  const tables = layouts.map(({ shows, table }) =>
    table(
      cases.map((one) => ({ ...one, rows: one.rows.filter(shows) })),
      cases.flatMap(({ rows }) => rows),
    ),
  );
  return withOrigin(tables, cases);
}

/** Regenerates each block of the page. */
export function withTables(page: string, all: AllFigures): string {
  if (page.search(BLOCK) < 0)
    throw new Error(
      'The lines <!-- measured … --> and <!-- /measured --> are missing. Restore them.',
    );
  return page.replaceAll(BLOCK, (_, kind: string, names: string) => {
    const text = blockOf(kind, names.split(' '), all);
    return `<!-- measured ${kind}${names} -->\n\n${text}\n<!-- /measured -->`;
  });
}

/** Drops the cases, rows and fields that no block of the page shows. */
export function onlyShown(page: string, cases: readonly MeasuredCase[]): readonly MeasuredCase[] {
  const blocks = [...page.matchAll(BLOCK)];
  return cases.flatMap((one) => {
    const layouts = blocks
      .filter(([, , names = '']) => names.split(' ').includes(one.name))
      .flatMap(([, kind = '']) => kind.split(',').map(layoutNamed));
    const rows = one.rows.flatMap((row): readonly Figure[] => {
      const showing = layouts.filter(({ shows }) => shows(row));
      const fields = new Set<string>(showing.flatMap((layout) => layout.fields));
      const { what, value, unit, ...rest } = row;
      const details = Object.entries(rest).filter(([field]) => fields.has(field));
      return showing.length === 0 ? [] : [{ what, value, unit, ...Object.fromEntries(details) }];
    });
    return rows.length === 0 ? [] : [{ ...one, rows }];
  });
}
