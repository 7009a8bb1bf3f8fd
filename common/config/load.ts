import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { parse } from 'yaml';
import { WORK_DIR } from '../paths.ts';
import { pathFrom } from '../terminal/command.ts';
import { ConfigError, readDotenv, type Variables } from './environment.ts';
import { appliesTo, fieldAt, FIELDS } from './fields.ts';
import type { Platform } from './kinds.ts';
import { resolveSettings, type Layer, type Resolved } from './settings.ts';
import { readTextFile } from './text-file.ts';
import { isTree, valueAt } from './tree.ts';
import { dotenvWarnings, environmentWarnings, layersOf } from './variables.ts';

/** Where settings come from. */
export interface Sources {
  /** Path of the YAML file. Default: `holdfast.yaml` or `holdfast.yml`, if there is one. */
  readonly settings?: string | undefined;
  /** Arguments of `--set`, each PATH=VALUE. */
  readonly set?: readonly string[] | undefined;
  /** Default: the environment of this process. */
  readonly env?: Variables;
  /** The directory that contains `.env` and `holdfast.yaml`. Default: the working directory. */
  readonly directory?: string;
}

export interface Loaded extends Resolved {
  /** The YAML file, if one applies. */
  readonly file: string | undefined;
  /** The name of the YAML file, if there is one that does not apply to the platform. */
  readonly ignoredFile?: string;
}

/**
 * Parses every scalar as a string and leaves typing to the schema, so that `1.10` and large
 * integers are not altered.
 */
const parseYaml = (text: string): unknown =>
  parse(text, { schema: 'failsafe', customTags: ['null'], merge: true, logLevel: 'error' });

function nameOf(file: string): string {
  const name = relative(pathFrom('.'), file);
  return name.startsWith('../../') ? file : name;
}

function findFile(directories: readonly string[], warnings: string[]): string | undefined {
  const [file, ...others] = [...new Set(directories)]
    .flatMap((directory) => ['holdfast.yaml', 'holdfast.yml'].map((name) => join(directory, name)))
    .filter((path) => existsSync(path));
  if (file !== undefined)
    warnings.push(
      ...others.map((other) => `${nameOf(other)} is ignored, because ${nameOf(file)} exists.`),
    );
  return file;
}

/** Warns about configuration files to which a Windows editor has appended `.txt`. */
const misnamed = (directory: string): readonly string[] =>
  ['.env', 'holdfast.yaml', 'holdfast.yml']
    .filter((name) => existsSync(join(directory, `${name}.txt`)))
    .map((name) => `${name}.txt is ignored: rename it to ${name}.`);

function readYaml(file: string): unknown {
  try {
    // Replace no-break spaces, because YAML pasted from a web page or chat may be indented with
    // them.
    const text = readTextFile(file).replaceAll(/^[ \u00a0]+|:\u00a0/gm, (found) =>
      found.replaceAll('\u00a0', ' '),
    );
    return parseYaml(text) ?? {};
  } catch (cause) {
    const [why = ''] = (cause as Error).message.split('\n', 1);
    throw new ConfigError([`${file} cannot be read as YAML: ${why.replace(/:$/, '')}`]);
  }
}

/**
 * Searches a settings file's text for a `platforms` key, without parsing the YAML. The local stack
 * skips a file without that key, so a syntax error in such a file cannot prevent a local start.
 */
function mentionsPlatforms(file: string): boolean {
  try {
    return /^[^#\n]*platforms?["']?\s*:/im.test(readTextFile(file));
  } catch {
    return true;
  }
}

/**
 * Loads the YAML file if it applies to the platform. The local stack uses the file only if the
 * `platforms` key lists `local`, or if `--settings` names the file. Without this rule, a file
 * written for Kubernetes could make a development stack use the production backup repository.
 */
function fileLayer(
  file: string,
  platform: Platform,
  isNamed: boolean,
  warnings: string[],
): Layer | undefined {
  const source = nameOf(file);
  const values = platform === 'local' && !isNamed && !mentionsPlatforms(file) ? {} : readYaml(file);
  const listed = isTree(values) ? values['platforms'] : undefined;
  const own = { source, values: { platforms: listed ?? (isNamed ? platform : 'kubernetes') } };
  if (!resolveSettings([own], platform).settings.platforms.includes(platform)) {
    warnings.push(
      `${source} does not apply to the ${platform} platform. To use it, set "platforms: [local, kubernetes]" in it.`,
    );
    return undefined;
  }
  const secret = FIELDS.find(
    ({ node, path }) =>
      node.secret === true &&
      ((isTree(values) ? values[path] : undefined) ?? valueAt(values, path)) !== undefined,
  );
  if (secret !== undefined)
    throw new ConfigError([
      `${secret.path} (${source}): keep secrets out of this file; set ${secret.node.variable ?? secret.variable} in .env`,
    ]);
  return { source, values };
}

function assignment(text: string): Layer {
  const at = text.indexOf('=');
  if (at < 1)
    throw new ConfigError([`--set ${text}: expected PATH=VALUE, such as edge.cacheSeconds=5`]);
  const path = text.slice(0, at).trim();
  const written = text.slice(at + 1).trim();
  try {
    // Parse only quoted strings, lists, maps and null as YAML. Take other values literally, because
    // YAML would misread a hash sign or colon in them.
    const value = /^(?:["'[{]|null$)/.test(written) ? parseYaml(written) : written;
    return { source: '--set', values: { [path]: value } };
  } catch (cause) {
    const [why = ''] = (cause as Error).message.split('\n', 1);
    throw new ConfigError([`--set ${text}: the value cannot be read as YAML: ${why}`]);
  }
}

/**
 * Warns about `--set` options that this platform ignores. Files get no such warning, because they
 * may configure both platforms.
 */
const withoutEffect = ({ values }: Layer, platform: Platform): readonly string[] =>
  Object.keys(values as object).flatMap((path) => {
    const field = fieldAt(path);
    const isUsed = field === undefined || (appliesTo(field, platform) && path !== 'platforms');
    return isUsed ? [] : [`--set ${path} has no effect on the ${platform} platform.`];
  });

/**
 * Loads the configuration. From lowest to highest precedence: defaults, the YAML file, `.env`, the
 * environment, `--set`.
 * @throws ConfigError that names every invalid value, with its source
 */
export function loadSettings(platform: Platform, sources: Sources = {}): Loaded {
  const { settings: named, set = [], env = process.env, directory = WORK_DIR } = sources;
  const dotenv = readDotenv(join(directory, '.env'));
  const warnings = [
    ...misnamed(directory),
    ...dotenv.warnings.map((warning) => `.env, ${warning}`),
    ...dotenvWarnings(dotenv.variables),
    ...environmentWarnings(env),
  ];
  const file = named ?? findFile([sources.directory ?? pathFrom('.'), directory], warnings);
  const fromFile =
    file === undefined ? undefined : fileLayer(file, platform, named !== undefined, warnings);
  const assignments = set.map(assignment);
  warnings.push(...assignments.flatMap((layer) => withoutEffect(layer, platform)));
  const unshadowed = Object.fromEntries(
    Object.entries(dotenv.variables).filter(([name]) => env[name] === undefined),
  );
  const resolved = resolveSettings(
    [
      ...(fromFile === undefined ? [] : [fromFile]),
      ...layersOf(unshadowed, '.env', platform),
      ...layersOf(env, 'the environment', platform),
      ...assignments,
    ],
    platform,
  );
  const ignored = file !== undefined && fromFile === undefined && { ignoredFile: nameOf(file) };
  return {
    ...resolved,
    ...ignored,
    file: fromFile && file,
    warnings: [...warnings, ...resolved.warnings],
  };
}
