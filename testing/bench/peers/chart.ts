import type { MeasuredCase } from '../../figures/tables/record.ts';
import { SLOW_SYNC_MS } from '../servers/slow-disk.ts';
import { LABELS } from './labels.ts';

/** One row of panels, with the results for one kind of disk. */
interface Section {
  readonly heading: string;
  readonly panels: readonly {
    readonly name: string;
    readonly title: string;
    readonly unit: string;
  }[];
}

const RATE = 'per second, higher is better';

const LOCAL_DISK: Section = {
  heading: 'Local disk',
  panels: [
    { name: 'peers-kill', title: 'Write gap at kill -9', unit: 'ms, lower is better' },
    { name: 'peers-insert-1', title: 'Inserts, 1 client', unit: RATE },
    { name: 'peers-insert-32', title: 'Inserts, 32 clients', unit: RATE },
    { name: 'peers-read-write', title: 'Read-write, 8 clients', unit: RATE },
  ],
};

const SLOW_DISK: Section = {
  heading: `${SLOW_SYNC_MS} ms added to each sync`,
  panels: [
    { name: 'peers-insert-1-slow-disk', title: 'Inserts, 1 client', unit: RATE },
    { name: 'peers-insert-64-slow-disk', title: 'Inserts, 64 clients', unit: RATE },
  ],
};

const SERIES = [
  { what: LABELS.synced, label: 'holdfast, default settings', color: '#1f6feb' },
  { what: LABELS.group, label: LABELS.group, color: '#d9822b' },
  { what: LABELS.stock, label: LABELS.stock, color: '#8c959f' },
] as const;

/** The layout dimensions below are in pixels. */
const LEFT = 200;
const TOP = 54;
const PANEL = 165;
const BAR = 105;
const LINE = 24;
const WIDTH = LEFT + LOCAL_DISK.panels.length * PANEL;
const SECTION = TOP + SERIES.length * LINE + 8;

/**
 * The chart draws its own background, because the page that embeds the chart may use a different
 * color scheme than the browser.
 */
const STYLE = `<style>
svg { font: 13px Helvetica, Arial, sans-serif; fill: #1f2328 }
.title { font-weight: bold }
.note { font-size: 11px; opacity: 0.75 }
.background { fill: #fff }
@media (prefers-color-scheme: dark) { svg { fill: #e6edf3 } .background { fill: #0d1117 } }
</style>`;

const text = (x: number, y: number, content: string, style?: 'title' | 'note'): string =>
  `<text x="${x}" y="${y}"${style === undefined ? '' : ` class="${style}"`}>${content}</text>`;

/** The bars of a panel share a linear scale that starts at zero. */
function barsOf({ rows }: MeasuredCase, x: number): readonly string[] {
  const values = SERIES.map(({ what }) => rows.find((row) => row.what === what)?.value);
  const largest = Math.max(...values.map((value) => value ?? 0));
  return SERIES.flatMap(({ color }, index) => {
    const value = values[index];
    const y = TOP + index * LINE;
    if (value === undefined) return text(x, y + 13, 'not applicable', 'note');
    const width = Math.ceil((BAR * value) / largest);
    return [
      `<rect x="${x}" y="${y}" width="${width}" height="16" fill="${color}"/>`,
      text(x + width + 5, y + 13, Math.round(value).toLocaleString('en')),
    ];
  });
}

function sectionOf(
  { heading, panels }: Section,
  results: readonly MeasuredCase[],
): readonly string[] {
  const drawn = panels.flatMap(({ name, title, unit }, index) => {
    const result = results.find((one) => one.name === name);
    if (result === undefined)
      throw new Error(`The chart needs the results of ${name}. Run npm run bench -- peers --keep.`);
    const x = LEFT + index * PANEL;
    return [text(x, 24, title, 'title'), text(x, 41, unit, 'note'), ...barsOf(result, x)];
  });
  const labels = SERIES.map(({ label }, index) => text(12, TOP + index * LINE + 13, label));
  return [text(12, 24, heading, 'title'), ...labels, ...drawn];
}

/**
 * Draws the results of `npm run bench -- peers` as an SVG document. For holdfast, the chart shows the
 * default durability mode, through the gateway. The slow disk appears once its cases have results.
 * @throws Error if a benchmark on the local disk has no results
 */
export function peersChart(results: readonly MeasuredCase[]): string {
  const hasSlowDisk = SLOW_DISK.panels.every(({ name }) =>
    results.some((one) => one.name === name),
  );
  const sections = hasSlowDisk ? [LOCAL_DISK, SLOW_DISK] : [LOCAL_DISK];
  const height = sections.length * SECTION;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img">`,
    '<title>Failover and throughput of holdfast, Group Replication and one stock MySQL server</title>',
    STYLE,
    '<rect class="background" width="100%" height="100%" rx="6"/>',
    ...sections.flatMap((section, index) => [
      `<g transform="translate(0 ${index * SECTION})">`,
      ...sectionOf(section, results),
      '</g>',
    ]),
    '</svg>\n',
  ].join('\n');
}
