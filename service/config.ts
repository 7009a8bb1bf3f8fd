import {
  type Config,
  ConfigError,
  type Parse,
  environment,
  integer,
  oneOf,
  port,
  readConfig,
  MYSQL_CA_SETTING,
  passwordSetting,
  secretSetting,
  textSetting,
  type Variables,
} from '../common/config/environment.ts';
import { type Endpoint, parseEndpoints, MEMBERS_SETTING } from '../common/mysql/members.ts';
import { ACCESS_SETTINGS } from './access/access.ts';

/**
 * Parses `127.0.0.1:6379=10.0.0.5:7000,…`, which maps addresses from Sentinel to reachable ones.
 */
const parseNat: Parse<Readonly<Record<string, Endpoint>>> = (list) =>
  Object.fromEntries(
    list.split(',').map((entry) => {
      const [named = '', reached = '', ...rest] = entry.trim().split('=');
      const [, endpoint] = rest.length === 0 ? parseEndpoints(`${named},${reached}`) : [];
      if (endpoint === undefined) throw new Error(`expected HOST:PORT=HOST:PORT, not ${entry}`);
      return [named, endpoint];
    }),
  );

const NO_SERVERS: readonly Endpoint[] = [];

/** Requires a secret that is too long to guess. */
const secret: Parse<string> = (value) => {
  if (value.length < 16) throw new Error('expected at least 16 characters');
  return value;
};

const SETTINGS = {
  ...ACCESS_SETTINGS,
  name: textSetting('NAME', 'name of this process in logs', 'web-0'),
  host: textSetting('HOST', 'address to listen on', '127.0.0.1'),
  port: { variable: 'PORT', parse: port, fallback: 8080, meaning: 'port of the API' },
  metricsPort: {
    variable: 'METRICS_PORT',
    parse: port,
    fallback: 9090,
    meaning: 'port of /metrics',
  },
  members: MEMBERS_SETTING,
  servicePassword: passwordSetting('service'),
  ca: MYSQL_CA_SETTING,
  cacheLayer: {
    variable: 'CACHE',
    parse: oneOf(['sentinel', 'double', 'sharded']),
    fallback: 'sentinel',
    meaning: 'Redis topology: one master with Sentinel, or REDIS_SERVERS mirrored or sharded',
  },
  sentinels: {
    variable: 'REDIS_SENTINELS',
    parse: parseEndpoints,
    fallback: NO_SERVERS,
    meaning: 'Sentinel addresses, for CACHE=sentinel: HOST:PORT, separated by commas',
  },
  redisServers: {
    variable: 'REDIS_SERVERS',
    parse: parseEndpoints,
    fallback: NO_SERVERS,
    meaning: 'Redis servers, for CACHE=double and sharded: HOST:PORT, separated by commas',
  },
  sentinelsFile: textSetting(
    'REDIS_SENTINELS_FILE',
    'a file that is polled, and overrides REDIS_SENTINELS once it exists',
    '',
  ),
  redisServersFile: textSetting(
    'REDIS_SERVERS_FILE',
    'a file that is polled, and overrides REDIS_SERVERS once it exists',
    '',
  ),
  redisPassword: secretSetting('REDIS_PASSWORD', 'password of holdfast_service in Redis'),
  redisCa: textSetting(
    'REDIS_CA',
    'CA certificate (PEM) that verifies Redis and the Sentinels; empty disables TLS',
    '',
  ),
  redisNat: {
    variable: 'REDIS_NAT',
    parse: parseNat,
    fallback: {} as Readonly<Record<string, Endpoint>>,
    meaning: 'NAT map for addresses that Sentinel announces: ANNOUNCED=ACTUAL, separated by commas',
  },
  cookieSecret: {
    variable: 'COOKIE_SECRET',
    parse: secret,
    secret: true,
    meaning:
      'key that signs cookies and cursors; the same in all processes, at least 16 characters',
  },
  cacheMemoryMb: {
    variable: 'CACHE_MEMORY_MB',
    parse: integer({ min: 0, max: 10_000 }),
    fallback: 16,
    meaning: 'size of the in-process response cache in megabytes; 0 disables it',
  },
  readDeadlineMs: {
    variable: 'READ_DEADLINE_MS',
    parse: integer({ min: 1, max: 3_600_000 }),
    fallback: 1500,
    meaning: 'read timeout in milliseconds; keep it below the 2 s timeout of nginx',
  },
  logLevel: {
    variable: 'LOG_LEVEL',
    fallback: 'info',
    meaning: 'minimum log level',
    parse: oneOf(['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent']),
  },
} as const;

const { members, servicePassword, ca, logLevel } = SETTINGS;

const MIGRATION_SETTINGS = {
  members,
  servicePassword,
  ca,
  logLevel,
  migrationPassword: passwordSetting('migration'),
} as const;

/**
 * Reads the settings of migrate.ts.
 * @throws ConfigError that lists every invalid setting
 */
export const readMigrationConfig = (env: Variables): Config<typeof MIGRATION_SETTINGS> =>
  readConfig(MIGRATION_SETTINGS, env);

/** The exit code for invalid settings. */
export const WRONG_SETTINGS = 78;

/** Reads settings from the environment. If any is invalid, prints the errors and exits. */
export function orExit<T>(read: (env: Variables) => T): T {
  try {
    return read(environment());
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    process.stderr.write(`${error.message}\n`);
    return process.exit(WRONG_SETTINGS);
  }
}

/** The service's settings. */
export type ServiceConfig = Config<typeof SETTINGS>;

/**
 * Reads the service's settings.
 * @throws ConfigError that lists every invalid setting
 */
export function readServiceConfig(env: Variables): ServiceConfig {
  // The Redis topology determines which address list is required.
  const needed = ['double', 'sharded'].includes(env['CACHE'] ?? '') ? 'redisServers' : 'sentinels';
  const { fallback: _, ...addresses } = SETTINGS[needed];
  return readConfig({ ...SETTINGS, [needed]: addresses }, env);
}
