import { UsageError } from '../terminal/command.ts';
import { printable } from '../terminal/printable.ts';

/** These characters need no escaping in SQL strings, quoted identifiers or URLs. */
const VALID = /^\w[\w-]*$/;
const SYSTEM_SCHEMA = /^(?:mysql|sys|information_schema|performance_schema)$/i;
const OWN_SCHEMA = /^holdfast(?:_|$)/i;

/** Whether a database belongs to MySQL or to holdfast. */
export const isReservedDatabase = (name: string): boolean =>
  SYSTEM_SCHEMA.test(name) || OWN_SCHEMA.test(name);

function syntaxReason(name: string, maxLength: number): string | undefined {
  if (!VALID.test(name))
    return 'a name consists of ASCII letters, digits, _ and -, and does not start with -';
  return name.length > maxLength ? `MySQL allows at most ${maxLength} characters` : undefined;
}

/** Returns why a name is invalid for an application's database, or undefined if it is valid. */
export function databaseReason(name: string): string | undefined {
  if (SYSTEM_SCHEMA.test(name)) return 'it is a MySQL system schema';
  if (OWN_SCHEMA.test(name)) return "holdfast and holdfast_* are reserved for holdfast's schemas";
  return syntaxReason(name, 64);
}

/** Returns why a name is invalid for an application's account, or undefined if it is valid. */
export function userReason(name: string): string | undefined {
  if (/^root$/i.test(name)) return 'it is the administrative account';
  if (/^mysql\./i.test(name)) return 'mysql.* is reserved for MySQL system accounts';
  if (/^holdfast_/i.test(name)) return "holdfast_* is reserved for holdfast's accounts";
  return syntaxReason(name, 32);
}

/**
 * Validates the name of an application's database.
 * @throws UsageError if the name is invalid or reserved
 */
export function checkDatabaseName(name: string): void {
  const reason = databaseReason(name);
  if (reason === undefined) return;
  throw new UsageError(
    `Cannot use "${printable(name)}" as a database name: ${reason}. Choose another name.`,
  );
}

/**
 * Validates the name of an application's account.
 * @throws UsageError if the name is invalid or reserved
 */
export function checkUserName(name: string, remedy: string): void {
  const reason = userReason(name);
  if (reason === undefined) return;
  throw new UsageError(`Cannot use "${printable(name)}" as a user name: ${reason}. ${remedy}`);
}

/** The kinds of accounts that own no database. */
export const ROLES = ['read-only', 'read-write', 'migrator', 'admin', 'cdc'] as const;
export type Role = (typeof ROLES)[number];

const ACCOUNT_KEY = 'account/';

/**
 * Returns the key under which the credentials of an account are stored. The key of a
 * database's first account is the database name instead.
 */
export const accountKey = (user: string): string => `${ACCOUNT_KEY}${user}`;

/** Parses the key of stored credentials: `account/USER`, or a database name. */
export const ownerOf = (key: string): readonly [kind: 'account' | 'database', name: string] =>
  key.startsWith(ACCOUNT_KEY) ? ['account', key.slice(ACCOUNT_KEY.length)] : ['database', key];

/** Returns the name of a login's Kubernetes Secret: lowercase, without `_` or a trailing `-`. */
export const secretNameOf = (key: string): string =>
  ownerOf(key).join('-').toLowerCase().replaceAll('_', '-').replace(/-+$/, '');
