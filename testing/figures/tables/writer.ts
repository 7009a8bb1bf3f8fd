import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../common/paths.ts';
import { peersChart } from '../../bench/peers/chart.ts';
import { withRates } from './bench-tables.ts';
import { withPromises, withTables } from './drill-tables.ts';
import { withFleet } from './fleet-table.ts';
import { FIGURES, type AllFigures } from './record.ts';

/** The files that show results, and how each is regenerated from its current text. */
export const DOCUMENTS: Readonly<Record<string, (text: string, all: AllFigures) => string>> = {
  'README.md': (text, all) => withFleet(withPromises(text, all), all),
  'docs/guides/capacity.md': withRates,
  'docs/reference/measurements.md': withTables,
  'docs/reference/performance.md': withRates,
  'docs/peers.svg': (_, { rates = [] }) => peersChart(rates),
};

/** Stores the results, and regenerates the documents that show them. */
export function writeFigures(all: AllFigures): void {
  writeFileSync(FIGURES, `${JSON.stringify(all, undefined, 2)}\n`);
  for (const [name, update] of Object.entries(DOCUMENTS)) {
    const file = join(ROOT, name);
    writeFileSync(file, update(readFileSync(file, 'utf8'), all));
  }
}
