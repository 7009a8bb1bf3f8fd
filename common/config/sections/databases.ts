import { Type } from '@sinclair/typebox';
import { databaseReason, secretNameOf, userReason } from '../../mysql/database-names.ts';
import { isTree } from '../tree.ts';
import { LOGIN_SECRETS_SCHEMA, loginSecretsOf, type LoginSecrets } from './login-secrets.ts';

/** A database, and the account that has all privileges on it. */
export interface Declaration extends LoginSecrets {
  readonly name: string;
  readonly user: string;
  /** Whether the account has `REQUIRE SSL`. If omitted, the account is left unchanged. */
  readonly requireTls?: boolean;
  /**
   * Additional databases that the account may create. If omitted, its grants are left unchanged.
   */
  readonly also?: readonly string[];
  /** The shard that holds the database. Default: shard 0. */
  readonly shard?: number;
}

const FORMS = 'a list of names such as [shop, blog], or a map such as {shop: {user: writer}}';

const quoted = (value: unknown): string => JSON.stringify(value);

const KEYS = ['user', 'also', 'requireTls', 'shard', 'passwordSecret', 'copyTo'];

const MAX_RANGE = 256;

/**
 * Converts booleans and numbers to strings, for consistency with the YAML loader, which returns all
 * scalars as strings.
 */
const textOf = (value: unknown): unknown =>
  typeof value === 'boolean' || typeof value === 'number' ? String(value) : value;

/** Parses `requireTls` in an entry of the `databases` or `accounts` setting. */
export function requirementOf(name: string, requireTls: unknown): Pick<Declaration, 'requireTls'> {
  if (requireTls === undefined) return {};
  const word = textOf(requireTls);
  if (word !== 'true' && word !== 'false')
    throw new Error(`requireTls of ${name} must be true or false, not ${quoted(requireTls)}`);
  return { requireTls: word === 'true' };
}

/** Parses `shard` in an entry of the `databases` or `accounts` setting. */
export function placementOf(name: string, shard: unknown): Pick<Declaration, 'shard'> {
  if (shard === undefined) return {};
  const digits = textOf(shard);
  if (typeof digits !== 'string' || !/^\d{1,9}$/.test(digits))
    throw new Error(`the shard of ${name} must be a whole number from 0, not ${quoted(shard)}`);
  return { shard: Number(digits) };
}

function expandRange(text: string): readonly string[] {
  const [, prefix, first = '', last] = /^(.*?)(\d+)\.\.(\d+)$/.exec(text) ?? [];
  if (prefix === undefined) return [text];
  const length = Number(last) - Number(first) + 1;
  if (!(length >= 1 && length <= MAX_RANGE))
    throw new Error(`the range ${quoted(text)} must ascend, and have at most ${MAX_RANGE} names`);
  return Array.from(
    { length },
    (_, at) => prefix + String(Number(first) + at).padStart(first.length, '0'),
  );
}

/**
 * Parses a list of database names, and expands ranges such as `test_1..3`.
 * @throws Error if a name or range is invalid
 */
export function databaseList(value: unknown): readonly string[] {
  const names = [value ?? []].flat().flatMap((item) => {
    const text = textOf(item);
    if (typeof text !== 'string') throw new Error(`expected a database name, not ${quoted(item)}`);
    return text
      .split(/[\s,]+/)
      .filter(Boolean)
      .flatMap(expandRange);
  });
  for (const name of names) {
    const reason = /[%*]/.test(name)
      ? 'grants have no wildcards here. List the names, or a range such as test_shop_1..8'
      : databaseReason(name);
    if (reason !== undefined)
      throw new Error(`${quoted(name)} cannot be a database name: ${reason}`);
  }
  return [...new Set(names)];
}

function declaration(name: unknown, options: unknown): Declaration {
  if (typeof name !== 'string') throw new Error(`expected ${FORMS}`);
  const invalidName = databaseReason(name);
  if (invalidName !== undefined)
    throw new Error(`${quoted(name)} cannot be a database name: ${invalidName}`);
  const given = options ?? {};
  if (!isTree(given)) throw new Error(`after "${name}:", expected nothing or {user: NAME}`);
  const unknown = Object.keys(given).find((key) => !KEYS.includes(key));
  if (unknown !== undefined)
    throw new Error(
      `${name} has the unknown key ${quoted(unknown)}; the keys are ${KEYS.join(', ')}`,
    );
  const user = given['user'] ?? name;
  if (typeof user !== 'string') throw new Error(`the user of ${name} must be one name`);
  const invalidUser = userReason(user);
  if (invalidUser !== undefined)
    throw new Error(
      `${quoted(user)} cannot be a user name: ${invalidUser}. Set another with {${name}: {user: NAME}}`,
    );
  return {
    name,
    user,
    ...('also' in given && { also: databaseList(given['also']) }),
    ...requirementOf(name, given['requireTls']),
    ...placementOf(name, given['shard']),
    ...loginSecretsOf(name, name, given),
  };
}

function declarationsIn(item: unknown): readonly Declaration[] {
  if (!isTree(item)) return [declaration(item, null)];
  // Also accept the normalized form, which `holdfast config` prints.
  const { name, ...options } = item;
  if (typeof name === 'string') return [declaration(name, options)];
  return Object.entries(item).map(([key, value]) => declaration(key, value));
}

function checkDistinct(all: readonly Declaration[]): void {
  for (const [index, { name, user }] of all.entries()) {
    for (const other of all.slice(0, index)) {
      if (other.name === name) throw new Error(`${name} is declared twice`);
      if (other.user === user)
        throw new Error(`${other.name} and ${name} both have the user ${user}; each needs its own`);
      if (secretNameOf(other.name) === secretNameOf(name))
        throw new Error(
          `${other.name} and ${name} would share the Kubernetes Secret ${secretNameOf(name)}; rename one`,
        );
    }
  }
}

function normalize(value: unknown): readonly Declaration[] {
  const given = typeof value === 'string' ? value.split(/[\s,]+/).filter(Boolean) : value;
  const all = [given].flat().flatMap(declarationsIn);
  checkDistinct(all);
  return all;
}

/** Returns an error message for each declaration whose shard number is not below `count`. */
export const missingShards = (
  all: readonly Pick<Declaration, 'name' | 'shard'>[],
  count: number,
): readonly string[] =>
  all.flatMap(({ name, shard = 0 }) =>
    shard < count
      ? []
      : `${name} is on shard ${shard}, but mysql.shards is ${count} and shards are numbered from 0: set mysql.shards to at least ${shard + 1}, or choose a lower shard`,
  );

/** The `databases` setting: the databases that holdfast creates for applications. */
export const databases = Type.Unsafe<Declaration[]>({
  type: ['array', 'object'],
  additionalProperties: {
    type: ['object', 'null'],
    properties: {
      user: { type: 'string', description: 'Default: the name of the database.' },
      also: {
        type: ['array', 'string'],
        description:
          'More databases that the account may create, use and drop, such as test_shop or test_shop_1..8.',
      },
      requireTls: {
        type: 'boolean',
        description:
          'On Kubernetes, whether the account refuses logins without TLS. Default: unchanged.',
      },
      shard: {
        type: 'integer',
        minimum: 0,
        description: 'The shard that has the database. It cannot change later. Default: 0.',
      },
      ...LOGIN_SECRETS_SCHEMA,
    },
    additionalProperties: false,
  },
  default: [],
  expected: FORMS,
  normalize,
  description:
    '[Databases](../guides/databases.md) to create, each with an account: a list of names, or a map from a name to `{user: NAME, also: [NAME], requireTls: true, shard: K, passwordSecret: NAME, copyTo: [NAMESPACE]}`, where all keys are optional. Removing one drops nothing.',
});
