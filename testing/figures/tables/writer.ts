import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../common/paths.ts';
import { peersChart } from '../../bench/peers/chart.ts';
import { onlyShown, withTables } from './page.ts';
import { withQuotes } from './quotes.ts';
import { FIGURES, type AllFigures } from './record.ts';

const PAGE = 'docs/reference/performance.md';

/** The files that show results, and how each is regenerated from its current text. */
export const DOCUMENTS: Readonly<Record<string, (text: string, all: AllFigures) => string>> = {
  'README.md': withQuotes,
  'docs/guides/failover.md': withQuotes,
  'docs/guides/web-stack.md': withQuotes,
  [PAGE]: withTables,
  'docs/peers.svg': (_, { rates }) => peersChart(rates),
};

/** Drops the benchmark results that the page does not show. */
export const onlyPublished = (all: AllFigures): AllFigures => ({
  ...all,
  rates: onlyShown(readFileSync(join(ROOT, PAGE), 'utf8'), all.rates),
});

/** Stores the results, and regenerates the documents that show them. */
export function writeFigures(measured: AllFigures): void {
  const all = onlyPublished(measured);
  writeFileSync(FIGURES, `${JSON.stringify(all, undefined, 2)}\n`);
  for (const [name, update] of Object.entries(DOCUMENTS)) {
    const file = join(ROOT, name);
    writeFileSync(file, update(readFileSync(file, 'utf8'), all));
  }
}
