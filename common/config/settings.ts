import { Ajv, type ValidateFunction } from 'ajv';
import { ConfigError } from './environment.ts';
import { appliesTo, defaultOf, fieldAt, FIELDS, MYSQL_CONFIG, type Field } from './fields.ts';
import type { Node, Platform } from './kinds.ts';
import { bufferPoolFor } from './memory.ts';
import { canonicalOption, whyRefused } from './mysql-options.ts';
import { violations } from './rules.ts';
import type { Settings } from './schema.ts';
import { nearest } from './suggest.ts';
import { isTree, setAt, type Tree } from './tree.ts';

export type { Settings } from './schema.ts';

/** Settings from one source. */
export interface Layer {
  /** The source's name for messages, such as `holdfast.yaml` or `--set`. */
  readonly source: string;
  /** A nested object, or one with dotted keys. A null value restores the default. */
  readonly values: unknown;
}

/** The value that is in effect, and where it comes from. */
export interface Effective {
  readonly value: unknown;
  readonly source: string;
}

export interface Resolved {
  readonly settings: Settings;
  /** The settings that the platform uses, by path. Each MySQL option has its own entry. */
  readonly effective: ReadonlyMap<string, Effective>;
  readonly warnings: readonly string[];
}

const DEFAULT = 'default';
const PATHS = FIELDS.map(({ path }) => path);
const isSection = (path: string): boolean =>
  path === MYSQL_CONFIG || PATHS.some((one) => one.startsWith(`${path}.`));

/** Values longer than this are truncated in messages. */
const SHOWN_LENGTH = 100;

/** A password in an entry of `databases` is a likely mistake, and must not reach a log. */
const withoutPassword = (key: string, value: unknown): unknown =>
  /^password$/i.test(key) ? '…' : value;

const shown = (value: unknown): string => {
  const text = JSON.stringify(value, withoutPassword) ?? 'undefined';
  return text.length > SHOWN_LENGTH ? `${text.slice(0, SHOWN_LENGTH)}…` : text;
};

/** Flattens a tree into path and value pairs. An empty section yields no pair. */
function entriesOf(tree: Tree, prefix = ''): readonly (readonly [string, unknown])[] {
  return Object.entries(tree).flatMap(([key, value]) => {
    const path = prefix + key;
    if (value === undefined || (value === null && isSection(path))) return [];
    if (!isTree(value)) return [[path, value] as const];
    // Descend into unknown sections too, so that the error for an unknown setting can suggest the
    // full path of a valid one.
    const isUnknown = fieldAt(path) === undefined && Object.keys(value).length > 0;
    return isSection(path) || isUnknown ? entriesOf(value, `${path}.`) : [[path, value] as const];
  });
}

const ajv = new Ajv({ strict: false, meta: false, validateSchema: false });

/** Normalizes a value and validates it against its schema. Throws if it is invalid. */
function checked(node: Node, given: unknown): unknown {
  const value = node.normalize === undefined ? given : node.normalize(given);
  const validate: ValidateFunction = ajv.compile(node);
  if (!validate(value)) throw new Error(`expected ${node.expected ?? 'a string'}`);
  return value;
}

function unknownSetting(path: string): Error {
  if (isSection(path))
    return new Error('this is a section: expected indented "name: value" lines below it');
  const meant =
    nearest(path, PATHS) ?? nearest(path.slice(0, path.lastIndexOf('.')), [MYSQL_CONFIG]);
  // A name with underscores or dashes is probably a misplaced MySQL option, because holdfast's
  // settings have neither.
  const option = /^mysql\.(?:\w+\.)?(\w+[_-][\w-]+)$/.exec(path)?.[1];
  if (meant === undefined && option !== undefined)
    return new Error(`unknown setting; if it is a MySQL option, set ${MYSQL_CONFIG}.${option}`);
  const remedy =
    meant === undefined ? 'npx holdfast config lists all settings' : `did you mean ${meant}?`;
  return new Error(`unknown setting; ${remedy}`);
}

/** Returns a setting's validated value. The error quotes an invalid value unless it is secret. */
function valueFor({ node, path }: Field, given: unknown): unknown {
  try {
    return checked(path === MYSQL_CONFIG ? (node['additionalProperties'] as Node) : node, given);
  } catch (cause) {
    const value = node.secret === true ? 'its value' : shown(given);
    throw new Error(`${value} is not valid: ${(cause as Error).message}`, { cause });
  }
}

/** Merges the values of all layers, and collects their errors and warnings. */
class Merger {
  readonly given = new Map<string, Effective>();
  /**
   * The errors, keyed by the setting's path, so that an error can be cleared when a later source of
   * settings overrides the invalid value.
   */
  readonly problems = new Map<string, string>();
  readonly warnings: string[] = [];

  add({ source, values }: Layer): void {
    if (!isTree(values)) {
      this.problems.set(source, `${source}: expected settings by name, not ${shown(values)}`);
      return;
    }
    for (const [path, value] of entriesOf(values)) {
      const name = `${shown(path).replaceAll('"', '')} (${source})`;
      this.problems.delete(path);
      try {
        this.#set(path, value, source);
      } catch (error) {
        this.problems.set(path, `${name}: ${(error as Error).message}`);
      }
    }
  }

  #store(path: string, entry: Effective): void {
    const { value, source } = entry;
    // Warn about duplicates such as max-connections and max_connections. Repeating --set is fine.
    if (this.given.get(path)?.source === source && source !== '--set')
      this.warnings.push(`${path} is set twice in ${source}; the last value is used.`);
    if (typeof value === 'string' && /^[“”„‘’]/.test(value) && fieldAt(path)?.node.secret !== true)
      this.warnings.push(`${path} (${source}) contains typographic quotes; use straight quotes.`);
    if (path.endsWith('esources.cpu') && typeof value === 'string' && /[kKMGTPE]i?$/.test(value))
      this.warnings.push(
        `${path} (${source}) is ${value}, whose suffix multiplies the number of cores. For millicores, use a lowercase m, as in 500m.`,
      );
    this.given.set(path, entry);
  }

  #set(path: string, given: unknown, source: string): void {
    const field = fieldAt(path);
    if (field === undefined || path === MYSQL_CONFIG) throw unknownSetting(path);
    if (field.path !== MYSQL_CONFIG) {
      if (given === null) this.given.delete(path);
      else this.#store(path, { value: valueFor(field, given), source });
      return;
    }
    const option = canonicalOption(path.slice(MYSQL_CONFIG.length + 1));
    const refusal = whyRefused(option, given);
    if (refusal !== undefined) throw new Error(refusal);
    if (given === null) throw new Error("expected a value, such as ON, or '' for an empty one");
    this.#store(`${MYSQL_CONFIG}.${option}`, { value: valueFor(field, given), source });
  }
}

function deriveBufferPool(given: Map<string, Effective>): void {
  const path = 'mysql.bufferPoolMiB';
  const source = 'mysql.resources.memory';
  const memory = given.get(source)?.value;
  if (typeof memory === 'string' && !given.has(path))
    given.set(path, { value: bufferPoolFor(memory), source });
}

/** Unlike an object store, a directory does not charge for requests. */
function deriveUploadInterval(given: Map<string, Effective>): void {
  const path = 'backup.uploadSeconds';
  const source = 'backup.repository';
  const location = given.get(source)?.value;
  if (typeof location === 'string' && /^(?![a-z0-9]+:)./.test(location) && !given.has(path))
    given.set(path, { value: 5, source });
}

/**
 * Merges layers over the defaults, and validates the result.
 * @param layers later ones override earlier ones
 * @throws ConfigError that names every invalid value, with its source
 */
export function resolveSettings(layers: readonly Layer[], platform: Platform): Resolved {
  const merger = new Merger();
  for (const layer of layers) merger.add(layer);
  const { given, problems, warnings } = merger;
  if (problems.size > 0) throw new ConfigError([...problems.values()]);
  if (platform === 'kubernetes') deriveBufferPool(given);
  else deriveUploadInterval(given);
  const tree: Tree = {};
  const effective = new Map<string, Effective>();
  for (const field of FIELDS) {
    const { path } = field;
    const options = [...given].filter(([key]) => key.startsWith(`${path}.`));
    const found = given.get(path) ?? { value: defaultOf(field, platform), source: DEFAULT };
    const isMap = path === MYSQL_CONFIG;
    setAt(
      tree,
      path,
      isMap
        ? Object.fromEntries(options.map(([key, { value }]) => [key.slice(path.length + 1), value]))
        : found.value,
    );
    if (!appliesTo(field, platform)) continue;
    for (const [key, entry] of isMap ? options : [[path, found] as const])
      effective.set(key, entry);
  }
  const settings = tree as Settings;
  const broken = violations(settings, platform).map(
    ([path, reason]) => `${path} (${effective.get(path)?.source ?? DEFAULT}): ${reason}`,
  );
  if (broken.length > 0) throw new ConfigError(broken);
  return { settings, effective, warnings };
}

/**
 * The settings for Kubernetes, from values in code.
 * @param layers later ones override earlier ones
 * @throws ConfigError that names every invalid value
 */
export const settingsFrom = (layers: readonly unknown[]): Settings =>
  resolveSettings(
    layers.map((values) => ({ source: 'settings', values })),
    'kubernetes',
  ).settings;

/** The defaults for Kubernetes. */
export const DEFAULTS: Settings = settingsFrom([]);
