import { OPERATOR_DATABASE } from '../common/names.ts';

/** Quotes an identifier with backticks. */
export const quoted = (name: string): string => `\`${name.replaceAll('`', '``')}\``;

/** Formats a quoted name of the form `database`.`table`. */
export const qualified = (database: string, name: string): string =>
  `${quoted(database)}.${quoted(name)}`;

/** A string literal that means the same in every `sql_mode`. */
export const literal = (text: string): string => `_utf8mb4 x'${Buffer.from(text).toString('hex')}'`;

/** Formats a parenthesized list of string literals for `IN`. */
export const literals = (texts: readonly string[]): string =>
  `(${texts.length === 0 ? 'NULL' : texts.map(literal).join(', ')})`;

/** Encodes text as UTF-8, and returns the bytes as a latin1 string (one character per byte). */
export const bytesOf = (text: string): string => Buffer.from(text).toString('latin1');

/** The reverse of {@link bytesOf}. */
export const textOf = (bytes: string): string => Buffer.from(bytes, 'latin1').toString();

/**
 * Returns a name as the cluster stores it. Like MySQL, this lowercases each character separately.
 */
export const storedName = (name: string, lowerCaseNames = false): string =>
  lowerCaseNames ? name.replaceAll(/\p{Lu}/gu, (letter) => letter.toLowerCase().charAt(0)) : name;

/** Matches the names of an import's temporary databases. */
export const STAGING_DATABASE = /^holdfast_import_[0-9a-f]{12}_(?:new|old)_\d+$/;

const SYSTEM_DATABASES = new Set([
  'mysql',
  'sys',
  'information_schema',
  'performance_schema',
  'ndbinfo',
  'mysql_innodb_cluster_metadata',
  OPERATOR_DATABASE,
  'holdfast_follow',
]);

/** Whether a database belongs to the server or to holdfast. An import never writes there. */
export const isProtected = (database: string): boolean =>
  SYSTEM_DATABASES.has(database.toLowerCase()) || STAGING_DATABASE.test(database);
