import { type Config, type Setting, integer, readConfig } from '../common/config/environment.ts';

const HOUR_MS = 3_600_000;

const setting = (
  variable: string,
  fallback: number,
  [min, max]: readonly [number, number],
  meaning: string,
): Setting<number> => ({ variable, fallback, meaning, parse: integer({ min, max }) });

/**
 * Environment variables for tuning from holdfast 0.1.0. They are deprecated, but still take effect.
 */
export const TUNING_SETTINGS = {
  poolSize: setting('MYSQL_POOL_SIZE', 40, [2, 1000], 'size of each MySQL connection pool'),
  writeDeadlineMs: setting(
    'WRITE_DEADLINE_MS',
    10_000,
    [1, HOUR_MS],
    'write timeout in milliseconds, including the time spent in nginx',
  ),
  writeAgainMs: setting(
    'WRITE_AGAIN_MS',
    1000,
    [0, HOUR_MS],
    'milliseconds after which nginx retries a waiting write on another process; 0: never',
  ),
  readDeadlineMs: setting(
    'READ_DEADLINE_MS',
    1500,
    [1, HOUR_MS],
    'read timeout in milliseconds; keep it below the 2 s timeout of nginx',
  ),
  slowMs: setting('SLOW_REQUEST_MS', 500, [1, HOUR_MS], 'slow request threshold in milliseconds'),
  cacheTtlS: setting('CACHE_TTL_S', 3600, [1, 604_800], 'TTL of responses in Redis, in seconds'),
};

export type Tuning = Config<typeof TUNING_SETTINGS>;

export const DEFAULT_TUNING: Tuning = readConfig(TUNING_SETTINGS, {});

/** One line that names the deprecated variables that are set; empty when there are none. */
export function deprecationHint(env: Readonly<Record<string, string | undefined>>): string {
  const isSet = (variable: string): boolean => (env[variable] ?? '') !== '';
  const used = Object.values(TUNING_SETTINGS)
    .filter(({ variable }) => isSet(variable))
    .map(({ variable, fallback }) => `${variable} (default ${fallback})`);
  const sentences = [
    used.length > 0 &&
      `Deprecated, but still in effect: ${used.join(', ')}. Unset to use the default.`,
    isSet('COLD_START_MS') &&
      'COLD_START_MS is ignored: the operator no longer has a timed wait after a full outage.',
  ];
  return sentences.filter(Boolean).join(' ');
}
