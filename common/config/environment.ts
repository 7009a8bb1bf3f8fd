import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { USERS } from '../names.ts';
import { WORK_DIR } from '../paths.ts';
import { parseDotenv, type Dotenv } from './dotenv.ts';
import { readTextFile } from './text-file.ts';

/*
 * Reads a single program's environment variables, such as the addresses and passwords that its
 * platform passes to it. The settings of an installation are defined in schema.ts.
 */

/** Environment variables. */
export type Variables = Readonly<Record<string, string | undefined>>;

/** Reads the value of a setting. Throws an Error that says what is expected. */
export type Parse<T> = (text: string) => T;

/** A setting of a program. Without a default it must be set. */
export interface Setting<T> {
  readonly variable: string;
  readonly parse: Parse<T>;
  /** A description including the unit, for `--help` and error messages. */
  readonly meaning: string;
  readonly fallback?: T;
  /** If set, the value never appears in messages. */
  readonly secret?: true;
}

/** The parsed values that {@link readConfig} returns for a record of settings. */
export type Config<S extends Record<string, Setting<unknown>>> = {
  readonly [K in keyof S]: S[K] extends Setting<infer T> ? T : never;
};

/** An error whose message lists all invalid settings, one per line. */
export class ConfigError extends Error {
  override name = 'ConfigError';
  readonly problems: readonly string[];
  constructor(problems: readonly string[]) {
    super(`Invalid configuration:\n${problems.map((problem) => `  ${problem}`).join('\n')}`);
    this.problems = problems;
  }
}

/**
 * Reads all settings of a program at once.
 * @param settings one entry per setting
 * @param env variables, normally from {@link environment}
 * @throws ConfigError that lists every invalid or missing setting
 */
export function readConfig<S extends Record<string, Setting<unknown>>>(
  settings: S,
  env: Variables,
): Config<S> {
  const problems: string[] = [];
  const values: Record<string, unknown> = {};
  for (const [key, setting] of Object.entries(settings)) {
    const text = env[setting.variable];
    if (text === undefined || text === '') {
      if (!('fallback' in setting))
        problems.push(`${setting.variable} is not set: ${setting.meaning}.`);
      values[key] = setting.fallback;
      continue;
    }
    try {
      values[key] = setting.parse(text);
    } catch (error) {
      const shown = setting.secret === true ? 'its value' : JSON.stringify(text);
      problems.push(
        `${setting.variable}: ${shown} is not valid: ${(error as Error).message} ` +
          `(${setting.meaning}).`,
      );
    }
  }
  if (problems.length > 0) throw new ConfigError(problems);
  return values as Config<S>;
}

/**
 * Reads a `.env` file, which may be missing.
 * @throws ConfigError when it cannot be read
 */
export function readDotenv(file: string): Dotenv {
  try {
    return parseDotenv(existsSync(file) ? readTextFile(file) : '');
  } catch (cause) {
    throw new ConfigError([
      `${file} cannot be read: ${(cause as Error).message}; fix or remove it.`,
    ]);
  }
}

/**
 * Merges `.env` with the process's environment, which takes precedence.
 * @throws ConfigError if the file cannot be read
 */
export const environment = (
  file: string = join(WORK_DIR, '.env'),
): Record<string, string | undefined> => ({ ...readDotenv(file).variables, ...process.env });

/** Creates a parser for an integer from `min` to `max`, inclusive. */
export const integer =
  ({ min, max }: { min: number; max: number }): Parse<number> =>
  (text) => {
    const value = Number(text);
    if (!/^-?\d+$/.test(text) || value < min || value > max)
      throw new Error(`expected a whole number from ${min} to ${max}`);
    return value;
  };

/** A TCP port, 1–65535. */
export const port: Parse<number> = integer({ min: 1, max: 65_535 });

/** Creates a parser that accepts only the given words. */
export const oneOf =
  <const W extends readonly string[]>(words: W): Parse<W[number]> =>
  (text) => {
    if (!words.includes(text)) throw new Error(`expected one of ${words.join(', ')}`);
    return text;
  };

/** Any text that is not empty. */
export const text: Parse<string> = (value) => value;

/** A setting that takes any text. Without a default it must be set. */
export function textSetting(variable: string, meaning: string, fallback?: string): Setting<string> {
  return { variable, meaning, parse: text, ...(fallback !== undefined && { fallback }) };
}

/** A required string setting whose value never appears in messages. */
export function secretSetting(variable: string, meaning: string): Setting<string> {
  return { variable, meaning, parse: text, secret: true };
}

/** The password of one of holdfast's MySQL accounts. */
export const passwordSetting = (account: keyof typeof USERS): Setting<string> =>
  secretSetting(`MYSQL_${account.toUpperCase()}_PASSWORD`, `password of ${USERS[account]}`);

export const MYSQL_CA_SETTING = textSetting(
  'MYSQL_CA',
  'CA certificate (PEM) that verifies the MySQL members; empty disables TLS',
  '',
);
