import type { Fault, Finding, History, Operation, Period, Status } from '../history.ts';
import { describeOperation, timeText } from './describe.ts';

export interface FailureReport {
  readonly seed: number;
  readonly history: History;
  readonly faults: readonly Fault[];
  readonly statuses: readonly Status[];
  readonly findings: readonly Finding[];
}

interface Bar extends Period {
  readonly style: string;
  readonly tooltip: string;
  readonly label?: string;
}

type Lane = readonly [name: string, bars: readonly Bar[]];

const STYLE = `
body { font: 15px/1.5 system-ui, sans-serif; margin: 2rem; color: #1b2430; background: #fff }
h2 { font-size: 1.15rem; margin: 2rem 0 .25rem }
ol { font: 13px/1.6 ui-monospace, monospace; overflow-wrap: anywhere }
.chart { display: grid; grid-template-columns: 12rem 1fr; gap: 2px; font-size: 12px; min-width: 46rem }
.lane { position: relative; background: #f3f5f7; overflow: hidden }
.lane span { position: absolute; height: 100%; min-width: 2px; overflow: hidden; white-space: nowrap; text-overflow: ellipsis; text-indent: 4px }
.axis { display: flex; justify-content: space-between }
.legend span { padding: 2px 8px }
.ok { background: #9cc7e8 } .failed { background: #b0b4ba } .unknown { background: #f2c25c }
.fault { background: #d7c2f0 } .conflict { background: #b3201a; color: #fff }
.lane .conflict { min-width: 5px; z-index: 1 } .status { border-left: 1px solid #fff }`;

const escaped = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');

const barOf = (operation: Operation, style: string = operation.outcome): Bar => ({
  fromMs: operation.startMs,
  toMs: operation.endMs,
  style,
  tooltip: describeOperation(operation),
});

const labeled = ({ fromMs, toMs }: Period, style: string, label: string): Bar => ({
  fromMs,
  toMs,
  style,
  label,
  tooltip: `${timeText(fromMs)}–${timeText(toMs)} s: ${label}`,
});

const laneName = ({ endpoint, client }: Operation): string => `${endpoint} ${client}`;

function spanOf(periods: readonly Period[]): Period {
  const fromMs = periods.reduce((least, one) => Math.min(least, one.fromMs), Infinity);
  const toMs = periods.reduce((most, one) => Math.max(most, one.toMs), -Infinity);
  const marginMs = (toMs - fromMs) / 50 + 1;
  return { fromMs: fromMs - marginMs, toMs: toMs + marginMs };
}

function chart({ fromMs, toMs }: Period, lanes: readonly Lane[]): string {
  const percent = (ms: number): string => `${((100 * ms) / (toMs - fromMs)).toFixed(2)}%`;
  function draw(bar: Bar): string {
    const [left, right] = [Math.max(bar.fromMs, fromMs), Math.min(bar.toMs, toMs)];
    if (right < left) return '';
    const place = `left:${percent(left - fromMs)};width:${percent(right - left)}`;
    return `<span class="${bar.style}" style="${place}" title="${escaped(bar.tooltip)}">${escaped(bar.label ?? '')}</span>`;
  }
  const rows = lanes.map(
    ([name, bars]) =>
      `<div>${escaped(name)}</div><div class="lane">${bars.map(draw).join('')}</div>`,
  );
  const ticks = [0, 0.25, 0.5, 0.75, 1].map(
    (part) => `<span>${timeText(fromMs + part * (toMs - fromMs))} s</span>`,
  );
  return `<div class="chart">${rows.join('\n')}<div></div><div class="axis">${ticks.join('')}</div></div>`;
}

function contextLanes({ faults, statuses }: FailureReport): Lane[] {
  const changes = statuses.filter(
    ({ situation }, index) => situation !== statuses[index - 1]?.situation,
  );
  const situations = changes.map(({ atMs, situation }, index) => {
    const toMs = (changes[index + 1] ?? statuses.at(-1))?.atMs ?? atMs;
    return labeled(
      { fromMs: atMs, toMs },
      `status ${situation === 'healthy' ? 'ok' : 'unknown'}`,
      situation,
    );
  });
  return [
    ...faults.map((fault): Lane => ['fault', [labeled(fault, 'fault', fault.name)]]),
    ['status', situations],
  ];
}

function overview({ history, findings }: FailureReport, context: readonly Lane[]): string {
  const conflicts = new Set(
    findings.flatMap(({ operations }) => operations.map(describeOperation)),
  );
  const lanes = [...Map.groupBy(history.operations, laneName)]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([name, all]): Lane => [
      name,
      all.map((one) =>
        barOf(one, conflicts.has(describeOperation(one)) ? 'conflict' : one.outcome),
      ),
    ]);
  return chart(spanOf([history, ...lanes.flatMap(([, bars]) => bars)]), [...context, ...lanes]);
}

function section({ kind, text, operations, period }: Finding, context: readonly Lane[]): string {
  const lanes = operations.map((one, index): Lane => [
    `${index + 1}. ${laneName(one)}`,
    [barOf(one, 'conflict')],
  ]);
  if (period !== undefined) lanes.push(['stall', [labeled(period, 'conflict', 'no write')]]);
  const items = operations.map((one) => `<li>${escaped(describeOperation(one))}</li>`);
  const detail =
    lanes.length === 0
      ? ''
      : chart(spanOf(lanes.flatMap(([, bars]) => bars)), [...context, ...lanes]);
  return `<h2>Finding: ${kind}</h2><p>${escaped(text)}</p><ol>${items.join('')}</ol>${detail}`;
}

/** Draws the whole round, and then each finding up close. The page needs no script and no other file. */
export function timelinePage(report: FailureReport): string {
  const { seed, history, faults, findings } = report;
  const title = `Seed ${seed}, round ${history.round}`;
  const kinds = [...new Set(findings.map(({ kind }) => kind))].join(', ') || 'none';
  const context = contextLanes(report);
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title>
<style>${STYLE}</style>
<main>
<h1>${title}</h1>
<p>Findings: <strong>${kinds}</strong>. The round had ${history.operations.length} operations, with the ${history.profile} profile. Point at a bar for details.</p>
<p>Faults: ${escaped(faults.map(({ name }) => name).join('; ')) || 'none'}.</p>
<p class="legend"><span class="ok">succeeded</span> <span class="failed">had no effect</span>
<span class="unknown">outcome unknown</span> <span class="conflict">part of a finding</span></p>
${overview(report, context)}
${findings.map((finding) => section(finding, context)).join('\n')}
</main>
</html>
`;
}
