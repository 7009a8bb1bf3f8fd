import { OPERATOR_DATABASE, EPOCH_TABLE, USERS } from '../common/names.ts';

/*
 * Stored procedures do for an application's account what it has no privilege for. Their definer is
 * the operator's account. Dropping one would revoke its grants, so a changed one gets a new name.
 */

const qualified = (name: string): string => `${OPERATOR_DATABASE}.${name}`;

export const ENTER = qualified('gateway_enter_1');
export const CLEAR_INSERT_ID = qualified('gateway_clear_insert_id_1');
export const LIST_PROGRAMS = qualified('gateway_list_programs_1');
export const LIST_ACCOUNTS = qualified('gateway_list_accounts_1');
export const ADMIT = qualified('gateway_admit_1');

/**
 * Tags the session's commits with a slot, and describes the member and the account.
 *
 * The tag depends on the account, so no account can disturb the counts of another. The lock
 * outlives a gateway whose last commit still hangs, so its successor does not take that slot.
 */
const CREATE_ENTER = `CREATE PROCEDURE ${ENTER}(slot VARCHAR(16) CHARSET ascii)
BEGIN
  DECLARE account VARCHAR(32) CHARSET utf8mb4 COLLATE utf8mb4_bin
    DEFAULT REGEXP_REPLACE(USER(), '@[^@]*$', '');
  DECLARE tag VARCHAR(32) CHARSET ascii DEFAULT CONCAT('g', LEFT(SHA2(account, 256), 8), '_', slot);
  IF slot <> '' AND GET_LOCK(CONCAT('holdfast.slot.', tag), 0) THEN
    SET SESSION gtid_next = CONCAT('AUTOMATIC:', tag);
  ELSE
    SET tag = '';
  END IF;
  SELECT tag, epoch, @@server_uuid,
    server_uuid = @@server_uuid AND NOT @@read_only AND NOT @@offline_mode,
    account IN ('${Object.values(USERS).join("', '")}')
      OR EXISTS (SELECT 1 FROM mysql.user u WHERE u.user IN (account, '') AND u.host <> '%'),
    @@require_secure_transport
      OR EXISTS (SELECT 1 FROM mysql.user u WHERE u.user = account AND u.ssl_type <> ''),
    @@max_allowed_packet
  FROM ${EPOCH_TABLE} LIMIT 1;
  COMMIT AND NO CHAIN NO RELEASE;
END`;

/**
 * An unused `SET insert_id` would apply to a later INSERT, and only using it clears it. A call
 * without one creates the table, which a transaction could not roll back.
 */
const CREATE_CLEAR_INSERT_ID = `CREATE PROCEDURE ${CLEAR_INSERT_ID}()
BEGIN
  DECLARE kept BIGINT UNSIGNED DEFAULT LAST_INSERT_ID();
  IF @@insert_id = 0 THEN
    CREATE TEMPORARY TABLE gateway_sink (id BIGINT UNSIGNED PRIMARY KEY AUTO_INCREMENT);
  ELSE
    REPLACE INTO gateway_sink VALUES ();
    SET last_insert_id = kept;
  END IF;
END`;

const OF_USERS = `NOT IN ('mysql', 'sys', '${OPERATOR_DATABASE}')`;

/** Results with the columns of `Program`. An account cannot see the text of all that it can run. */
const CREATE_LIST_PROGRAMS = `CREATE PROCEDURE ${LIST_PROGRAMS}()
BEGIN
  SELECT routine_schema AS 'schema', routine_name AS name, LOWER(routine_type) AS kind,
    routine_name AS handle, IFNULL(routine_definition, '') AS body
  FROM information_schema.routines WHERE routine_schema ${OF_USERS};
  SELECT trigger_schema AS 'schema', trigger_name AS name, 'trigger' AS kind,
    event_object_table AS handle, action_statement AS body
  FROM information_schema.triggers WHERE trigger_schema ${OF_USERS};
  SELECT table_schema AS 'schema', table_name AS name, 'view' AS kind,
    table_name AS handle, view_definition AS body
  FROM information_schema.views WHERE table_schema ${OF_USERS};
END`;

/** The user names that can log in through a gateway, for routing between shards. */
const CREATE_LIST_ACCOUNTS = `CREATE PROCEDURE ${LIST_ACCOUNTS}()
  SELECT CONVERT(user USING utf8mb4) AS name FROM mysql.user WHERE host = '%'`;

const grantTo = (procedure: string): string => `
  SET @holdfast_grant = CONCAT('GRANT EXECUTE ON PROCEDURE ${procedure} TO ', QUOTE(account), '@''%''');
  PREPARE holdfast_grant FROM @holdfast_grant;
  EXECUTE holdfast_grant;
  DEALLOCATE PREPARE holdfast_grant;`;

/** Lets an account call the other two. The gateway calls it at the account's first login. */
const CREATE_ADMIT = `CREATE PROCEDURE ${ADMIT}(account VARCHAR(32) CHARSET utf8mb4)
BEGIN${grantTo(CLEAR_INSERT_ID)}${grantTo(ENTER)}
END`;

/** The statement that creates each procedure, by its name. */
export const PROCEDURES: Readonly<Record<string, string>> = {
  [ENTER]: CREATE_ENTER,
  [CLEAR_INSERT_ID]: CREATE_CLEAR_INSERT_ID,
  [ADMIT]: CREATE_ADMIT,
  [LIST_PROGRAMS]: CREATE_LIST_PROGRAMS,
  [LIST_ACCOUNTS]: CREATE_LIST_ACCOUNTS,
};

/** The gateway itself logs in with the service's account. */
export const GRANTS_TO_GATEWAY: readonly string[] = [ADMIT, LIST_PROGRAMS, LIST_ACCOUNTS].map(
  (name) => `GRANT EXECUTE ON PROCEDURE ${name} TO '${USERS.service}'@'%'`,
);
