import { Type } from '@sinclair/typebox';
import {
  accountKey,
  ROLES,
  secretNameOf,
  userReason,
  type Role,
} from '../../mysql/database-names.ts';
import { isTree } from '../tree.ts';
import { databaseList, placementOf, requirementOf } from './databases.ts';
import { LOGIN_SECRETS_SCHEMA, loginSecretsOf, type LoginSecrets } from './login-secrets.ts';

/** An account that owns no database. */
export interface AccountDeclaration extends LoginSecrets {
  readonly name: string;
  readonly role: Role;
  /** Empty for the admin role, which has access to all databases of a shard. */
  readonly databases: readonly string[];
  readonly requireTls?: boolean;
  /** Defaults to the shard that already has the account or its databases, and otherwise to 0. */
  readonly shard?: number;
}

const FORM = 'a map such as {ops: {role: admin}, reports: {role: read-only, databases: [shop]}}';
const KEYS = ['role', 'databases', 'requireTls', 'shard', 'passwordSecret', 'copyTo'];

/**
 * Returns why a list of databases is invalid for a role, or undefined if it is valid.
 * @param option the name of the option or key that lists the databases, for the message
 */
export function scopeReason(
  role: Role,
  databases: readonly string[],
  option: string,
): string | undefined {
  if ((role === 'admin') === (databases.length === 0)) return undefined;
  return role === 'admin'
    ? `an administrator has all databases of its shard. Omit ${option}`
    : `the role ${role} needs the databases that it may use. List them in ${option}`;
}

function declaration(name: string, given: unknown): AccountDeclaration {
  const invalid = userReason(name);
  if (invalid !== undefined)
    throw new Error(`${JSON.stringify(name)} cannot be a user name: ${invalid}`);
  if (!isTree(given)) throw new Error(`after "${name}:", expected {role: ROLE}`);
  const unknown = Object.keys(given).find((key) => !KEYS.includes(key));
  if (unknown !== undefined)
    throw new Error(
      `${name} has the unknown key ${JSON.stringify(unknown)}; the keys are ${KEYS.join(', ')}`,
    );
  const role = ROLES.find((one) => one === given['role']);
  if (role === undefined) throw new Error(`the role of ${name} must be one of ${ROLES.join(', ')}`);
  const databases = databaseList(given['databases']);
  const reason = scopeReason(role, databases, 'the key databases');
  if (reason !== undefined) throw new Error(`${name}: ${reason}`);
  return {
    name,
    role,
    databases,
    ...requirementOf(name, given['requireTls']),
    ...placementOf(name, given['shard']),
    ...loginSecretsOf(name, accountKey(name), given),
  };
}

function declarationsIn(item: unknown): readonly AccountDeclaration[] {
  if (!isTree(item)) throw new Error(`expected ${FORM}`);
  // Also accept the normalized form, which `holdfast config` prints.
  const { name, ...options } = item;
  if (typeof name === 'string') return [declaration(name, options)];
  return Object.entries(item).map(([key, value]) => declaration(key, value));
}

function normalize(value: unknown): readonly AccountDeclaration[] {
  const all = [value].flat().flatMap(declarationsIn);
  for (const [secret, group] of Map.groupBy(all, ({ name }) => secretNameOf(accountKey(name)))) {
    if (group.length === 1) continue;
    const names = group.map(({ name }) => name).join(' and ');
    throw new Error(`${names} would share the Kubernetes Secret ${secret}; rename one`);
  }
  return all;
}

/** The `accounts` setting: MySQL accounts for people and tools. */
export const accounts = Type.Unsafe<AccountDeclaration[]>({
  type: ['array', 'object'],
  additionalProperties: {
    type: 'object',
    properties: {
      role: { enum: ROLES, description: 'It cannot change later.' },
      databases: {
        type: ['array', 'string'],
        description: 'The databases that the account may use. Not for admin.',
      },
      requireTls: {
        type: 'boolean',
        description:
          'On Kubernetes, whether the account refuses logins without TLS. Default: unchanged.',
      },
      shard: { type: 'integer', minimum: 0, description: 'Default: that of its databases, or 0.' },
      ...LOGIN_SECRETS_SCHEMA,
    },
    required: ['role'],
    additionalProperties: false,
  },
  default: [],
  expected: FORM,
  normalize,
  description:
    '[Accounts](../guides/databases.md#accounts) for people and tools: a map from a user name to `{role: ROLE, databases: [NAME], requireTls: true, shard: K, passwordSecret: NAME, copyTo: [NAMESPACE]}`. The roles are `read-only`, `read-write`, `migrator`, `admin` and `cdc`. Removing one drops nothing.',
});
