import { APP } from '../../common/deployment/kubernetes.ts';
import { ROWS, SHARDS, type Panel } from './panels.ts';
import { jobOf } from './targets.ts';

const DATASOURCE = { type: 'prometheus', uid: '${datasource}' };
/** The width of Grafana's grid. */
const COLUMNS = 24;

function statFormat({ words, goodFrom, showsName }: NonNullable<Panel['stat']>): object {
  const texts = Object.fromEntries((words ?? []).map((text, value) => [value, { text }]));
  const steps =
    goodFrom === undefined
      ? [{ color: 'text', value: null }]
      : [
          { color: 'red', value: null },
          { color: 'green', value: goodFrom },
        ];
  return {
    type: 'stat',
    fieldConfig: {
      defaults: {
        color: { mode: 'thresholds' },
        mappings: [{ type: 'value', options: texts }],
        thresholds: { mode: 'absolute', steps },
      },
      overrides: [],
    },
    options: {
      graphMode: 'none',
      reduceOptions: { calcs: ['lastNotNull'] },
      textMode: showsName === true ? 'name' : 'value',
    },
  };
}

const graphFormat = (unit: string): object => ({
  type: 'timeseries',
  fieldConfig: { defaults: { unit, min: 0 }, overrides: [] },
  options: { tooltip: { mode: 'multi' } },
});

const panelOf = ({ title, unit, queries, stat }: Panel): object => ({
  title,
  ...(stat === undefined ? graphFormat(unit ?? 'short') : statFormat(stat)),
  datasource: DATASOURCE,
  targets: Object.entries(queries).map(([legendFormat, expr], index) => ({
    refId: String.fromCodePoint(65 + index),
    datasource: DATASOURCE,
    expr,
    legendFormat,
    // Stat panels use instant queries, because a range query would also show former primaries.
    instant: stat !== undefined,
    range: stat === undefined,
  })),
});

function allPanels(rows: typeof ROWS): readonly object[] {
  const placed: object[] = [];
  let top = 0;
  for (const [title, panels] of Object.entries(rows)) {
    placed.push({ type: 'row', title, gridPos: { x: 0, y: top, w: COLUMNS, h: 1 } });
    const [across, h] = panels.every(({ stat }) => stat !== undefined) ? [4, 4] : [3, 8];
    const w = COLUMNS / across;
    for (const [index, panel] of panels.entries()) {
      const x = (index % across) * w;
      const y = top + 1 + Math.floor(index / across) * h;
      placed.push({ ...panelOf(panel), gridPos: { x, y, w, h } });
    }
    top += 1 + Math.ceil(panels.length / across) * h;
  }
  return placed.map((panel, index) => ({ id: index + 1, ...panel }));
}

/**
 * The JSON model of the Grafana dashboard. One dashboard serves all installations and shards. A
 * dashboard variable selects which one to show.
 * @param shards the number of shards. With more than one, an extra first row compares the shards.
 */
export function grafanaDashboard(shards = 1): string {
  const variables = [
    { name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' },
    {
      name: 'namespace',
      label: 'Installation',
      type: 'query',
      datasource: DATASOURCE,
      query: `label_values(up{job="${jobOf('operator')}"}, namespace)`,
      // The value 2 refreshes the variable whenever the time range changes.
      refresh: 2,
    },
  ];
  const model = {
    uid: APP,
    title: APP,
    tags: [APP, 'mysql'],
    schemaVersion: 39,
    time: { from: 'now-3h', to: 'now' },
    refresh: '30s',
    graphTooltip: 1,
    templating: { list: variables },
    panels: allPanels(shards > 1 ? { Shards: SHARDS, ...ROWS } : ROWS),
  };
  return `${JSON.stringify(model, undefined, 2)}\n`;
}
