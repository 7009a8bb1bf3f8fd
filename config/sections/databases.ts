import { Type } from '@sinclair/typebox';
import { databaseReason, secretNameOf, userReason } from '../../common/database-names.ts';
import { isTree } from '../tree.ts';

/** A database, and the account that has all privileges on it. */
export interface Declaration {
  readonly name: string;
  readonly user: string;
  /** Whether the account has `REQUIRE SSL`. Absent: it stays as it is. */
  readonly requireTls?: boolean;
}

const FORMS = 'a list of names such as [shop, blog], or a map such as {shop: {user: writer}}';

const quoted = (value: unknown): string => JSON.stringify(value);

function declaration(name: unknown, options: unknown): Declaration {
  if (typeof name !== 'string') throw new Error(`expected ${FORMS}`);
  const invalidName = databaseReason(name);
  if (invalidName !== undefined)
    throw new Error(`${quoted(name)} cannot be a database name: ${invalidName}`);
  const given = options ?? {};
  if (!isTree(given)) throw new Error(`after "${name}:", expected nothing or {user: NAME}`);
  const unknown = Object.keys(given).find((key) => key !== 'user' && key !== 'requireTls');
  if (unknown !== undefined)
    throw new Error(
      `${name} has the unknown key ${quoted(unknown)}; the keys are user and requireTls`,
    );
  const user = given['user'] ?? name;
  if (typeof user !== 'string') throw new Error(`the user of ${name} must be one name`);
  const invalidUser = userReason(user);
  if (invalidUser !== undefined)
    throw new Error(
      `${quoted(user)} cannot be a user name: ${invalidUser}. Set another with {${name}: {user: NAME}}`,
    );
  const { requireTls } = given;
  if (requireTls === undefined) return { name, user };
  // The YAML is read without types.
  const word = typeof requireTls === 'boolean' ? String(requireTls) : requireTls;
  if (word !== 'true' && word !== 'false')
    throw new Error(`requireTls of ${name} must be true or false, not ${quoted(requireTls)}`);
  return { name, user, requireTls: word === 'true' };
}

function declarationsIn(item: unknown): readonly Declaration[] {
  if (!isTree(item)) return [declaration(item, null)];
  // The normalized form, which `holdfast config` prints.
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

/** `databases`: those that holdfast creates for applications. */
export const databases = Type.Unsafe<Declaration[]>({
  type: ['array', 'object'],
  additionalProperties: {
    type: ['object', 'null'],
    properties: {
      user: { type: 'string', description: 'Default: the name of the database.' },
      requireTls: {
        type: 'boolean',
        description:
          'On Kubernetes, whether the account refuses logins without TLS. Default: unchanged.',
      },
    },
    additionalProperties: false,
  },
  default: [],
  expected: FORMS,
  normalize,
  description:
    '[Databases](../guides/databases.md) to create, each with an account: a list of names, or a map from a name to `{user: NAME, requireTls: true}`, where both keys are optional. Removing one drops nothing.',
});
