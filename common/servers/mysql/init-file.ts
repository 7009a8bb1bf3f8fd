import { INSTALL_CLASSIC_HASHING } from './classic-hashing.ts';
import { LOAD_FOREIGN_KEYS } from './foreign-keys.ts';
import { DELETE_TEMPORARY_ZONE } from './time-zones/default-time-zone.ts';

/** Turns off binary logging, and overrides the defaults that `mysql.config` may have changed. */
const SESSION_SETTINGS =
  "SET sql_log_bin = 0, autocommit = ON, sql_mode = 'STRICT_TRANS_TABLES', NAMES utf8mb4, " +
  'sql_safe_updates = OFF, sql_big_selects = ON;';

/**
 * Makes a member read-only and offline at each start, because a member must never start writable.
 * Options in my.cnf would not be enough, because `SET PERSIST` overrides them.
 */
const START_CLOSED = 'SET GLOBAL super_read_only = ON, GLOBAL offline_mode = ON';

/** The statements that depend on the installation. */
interface InitParts {
  readonly accounts: string;
  readonly defaultZone: string;
  /** A reader lacks the plugins for semisynchronous replication. */
  readonly isReader?: true;
}

/**
 * Builds the `init_file` that a member runs at each start, before it accepts connections. The
 * statements are not replicated and use no GTID.
 */
export const initFile = ({ accounts, defaultZone, isReader }: InitParts): string =>
  [
    SESSION_SETTINGS,
    accounts,
    DELETE_TEMPORARY_ZONE,
    defaultZone,
    DELETE_TEMPORARY_ZONE,
    INSTALL_CLASSIC_HASHING,
    LOAD_FOREIGN_KEYS,
    // This must come last: once it sets super_read_only, nothing can be written.
    `${START_CLOSED}${isReader ? '' : ', GLOBAL rpl_semi_sync_source_enabled = OFF'};`,
    '',
  ].join('\n');
