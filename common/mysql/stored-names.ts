import { OPERATOR_DATABASE } from '../names.ts';

/**
 * Returns a name as the cluster stores it. Like MySQL, this lowercases each character separately.
 */
export const storedName = (name: string, lowerCaseNames = false): string =>
  lowerCaseNames ? name.replaceAll(/\p{Lu}/gu, (letter) => letter.toLowerCase().charAt(0)) : name;

/** Matches the names of an import's temporary databases. */
export const STAGING_DATABASE = /^holdfast_import_[0-9a-f]{12}_(?:new|old)_\d+$/;

/** Matches the temporary name of an imported table that is getting its triggers. Also valid in SQL. */
export const ARRIVING_TABLE = /^holdfast_import_[0-9a-f]{12}_[0-9]+$/;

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
