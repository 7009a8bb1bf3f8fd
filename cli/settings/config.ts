import { printable } from '../../common/config/describe.ts';
import { loadSettings, type Sources } from '../../common/config/load.ts';
import { isTree } from '../../common/config/tree.ts';
import { printWarnings } from '../../common/config/warnings.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { loadLocalConfig } from '../../platform/local/stack/config.ts';
import { withScaledCounts } from '../../platform/local/stack/scaled-counts.ts';

interface Options extends Where, Sources {
  readonly json?: boolean;
  /** Whether `--namespace` was given, in which case it overrides the `namespace` setting. */
  readonly hasNamespace: boolean;
}

const VALUE_WIDTH = 24;

const textOf = (value: unknown): string => {
  if ([value].flat().some(isTree)) return JSON.stringify(value);
  const text = String(value);
  return /^[^\s\p{C}]+$/u.test(text) ? text : JSON.stringify(text);
};

/** `holdfast config`: the effective settings, and where each comes from. */
export async function config({
  target,
  data,
  json,
  settings,
  set = [],
  namespace,
  hasNamespace,
}: Options): Promise<number> {
  const loaded =
    target === 'local'
      ? withScaledCounts(loadLocalConfig({ settings, set }), data)
      : loadSettings(target, {
          settings,
          set: hasNamespace ? [...set, `namespace=${namespace}`] : set,
        });
  printWarnings(loaded.warnings);
  const rows = [...printable(loaded)];
  if (json === true) {
    print(JSON.stringify(Object.fromEntries(rows), undefined, 2));
    return EXIT.ok;
  }
  const width = Math.max(...rows.map(([path]) => path.length));
  const line = (path: string, value: string, source: string): void =>
    print(`${path.padEnd(width)}  ${value.padEnd(VALUE_WIDTH)}  ${source}`);
  line('SETTING', 'VALUE', 'SOURCE');
  for (const [path, { value, source }] of rows) line(path, textOf(value), source);
  return EXIT.ok;
}
