import type { Variables } from './environment.ts';
import { FIELDS, MYSQL_CONFIG } from './fields.ts';
import type { Platform } from './kinds.ts';
import type { Layer } from './settings.ts';
import { nearest } from './suggest.ts';

/* Settings from environment variables. */

const SINGLE = FIELDS.filter(({ path }) => path !== MYSQL_CONFIG && path !== 'platforms');
const MYSQL_PREFIX = 'HOLDFAST_MYSQL_CONFIG_';

/** Variables that control downloads. They are not settings, and are not read from `.env`. */
const ENVIRONMENT_ONLY = ['HOLDFAST_CACHE_DIR', 'HOLDFAST_CONDA_MIRROR', 'HOLDFAST_MYSQL_SERIES'];

/**
 * Maps variable names to setting paths. Later entries take precedence. Short names such as
 * BACKUP_REPOSITORY do not apply to Kubernetes, so that a development `.env` cannot change
 * production manifests.
 */
const pathsFor = (platform: Platform): ReadonlyMap<string, string> =>
  new Map([
    ...SINGLE.map(({ variable, path }) => [variable, path] as const),
    ...SINGLE.flatMap(({ node: { variable }, path }) =>
      platform === 'local' && variable !== undefined ? [[variable, path] as const] : [],
    ),
  ]);

/** Whether a variable is a setting of the local stack. */
export const isSettingVariable = (name: string): boolean =>
  pathsFor('local').has(name) || name.startsWith(MYSQL_PREFIX);

/**
 * Returns one configuration layer for each variable that names a setting. An empty variable
 * restores the default.
 * @param origin where the variables come from, such as `.env`
 */
export function layersOf(
  variables: Variables,
  origin: string,
  platform: Platform,
): readonly Layer[] {
  const layer = (name: string, path: string, value: string | null): Layer => ({
    source: `${name} in ${origin}`,
    values: { [path]: value },
  });
  const options = Object.entries(variables).flatMap(([name, value]) =>
    name.startsWith(MYSQL_PREFIX) && value !== undefined
      ? [layer(name, `${MYSQL_CONFIG}.${name.slice(MYSQL_PREFIX.length)}`, value)]
      : [],
  );
  const singles = [...pathsFor(platform)].flatMap(([name, path]) => {
    const value = variables[name];
    return value === undefined ? [] : [layer(name, path, value === '' ? null : value)];
  });
  return [...options, ...singles];
}

/** Known variables that are not settings. Standalone programs, drills and tests read them. */
const PROGRAM_VARIABLES = `
  NAME HOST METRICS_PORT OPERATOR_PORT BACKUP_PORT BACKUP_FOLDER PLATFORM INITIALISED_MARK OUTDATED_MEMBERS COOKIE_SECRET MYSQL_MEMBERS MYSQL_CA
  MYSQL_SERVICE_PASSWORD MYSQL_MIGRATION_PASSWORD MYSQL_OPERATOR_PASSWORD MYSQL_REPLICATION_PASSWORD
  API_AUTH API_TOKENS_FILE API_CORS_ORIGINS
  REDIS_SENTINELS REDIS_SERVERS REDIS_SENTINELS_FILE REDIS_SERVERS_FILE
  REDIS_PASSWORD REDIS_CA REDIS_NAT HOLDFAST_CHROMIUM HOLDFAST_IMAGE`
  .trim()
  .split(/\s+/);

/** Credentials and options that restic gets from `.env`. */
const FOR_RESTIC =
  /^(?:(?:AWS|AZURE|B2|GOOGLE|OS|ST|RCLONE|RESTIC|SSL|SSH)_|(?:HTTPS?|NO)_PROXY$)/i;

const KNOWN = [...pathsFor('local').keys(), ...ENVIRONMENT_ONLY, ...PROGRAM_VARIABLES];

const isUnknown = (name: string): boolean =>
  !KNOWN.includes(name) && !name.startsWith(MYSQL_PREFIX) && !FOR_RESTIC.test(name);

function misspelled(name: string, origin: string): readonly string[] {
  const meant =
    nearest(name, KNOWN) ?? /^HOLDFAST_MYSQL_(.+)/.exec(name)?.[1]?.replace(/^/, MYSQL_PREFIX);
  return meant === undefined
    ? []
    : [`${name} in ${origin} is not a setting and is ignored; did you mean ${meant}?`];
}

/**
 * Returns warnings about unknown or ignored names in `.env`. These are not errors,
 * because an application may share the file with holdfast.
 */
export function dotenvWarnings(variables: Variables): readonly string[] {
  const unknown = Object.keys(variables).filter(isUnknown);
  const others = unknown.filter((name) => misspelled(name, '.env').length === 0);
  return [
    ...unknown.flatMap((name) => misspelled(name, '.env')),
    ...(others.length === 0
      ? []
      : [`These names in .env are not settings of holdfast: ${others.join(', ')}.`]),
    ...ENVIRONMENT_ONLY.filter((name) => name in variables).map(
      (name) => `${name} in .env is ignored: set it in the environment.`,
    ),
  ];
}

/** Warns about likely misspellings of settings in the environment, and ignores other variables. */
export const environmentWarnings = (variables: Variables): readonly string[] =>
  Object.keys(variables)
    .filter((name) => /^(?:HOLDFAST|BACKUP)_/.test(name) && isUnknown(name))
    .flatMap((name) => misspelled(name, 'the environment'));
