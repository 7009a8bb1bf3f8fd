import { randomBytes } from 'node:crypto';
import { EPOCH_TABLE, LEASE_TABLE, USERS } from '../../common/names.ts';
import { MARKS, SESSION_MARK } from './marks.ts';
import { qualified, type Routines } from './routine.ts';

export const TICKET_KEY = qualified('gateway_ticket_key_1');
export const ENTER = qualified('gateway_enter_8');
export const SWITCH_TAG = qualified('gateway_switch_tag_1');
export const CHECK_ACCOUNT = qualified('gateway_check_account_1');
export const READ_PASSWORDS = qualified('gateway_read_passwords_1');
export const CHECK_FINGERPRINT = qualified('gateway_check_fingerprint_1');
export const CHECK_LIMITS = qualified('gateway_check_limits_1');
export const FIND_SESSION = qualified('gateway_find_session_1');
export const KILL_AS_ADMIN = qualified('gateway_kill_as_admin_1');

const ACCOUNT = 'account VARCHAR(32) CHARSET utf8mb4 COLLATE utf8mb4_bin';

const HAS_HOSTS = `account IN ('${Object.values(USERS).join("', '")}')
      OR EXISTS (SELECT 1 FROM mysql.user u WHERE u.user IN (account, '') AND u.host <> '%')`;
const NEEDS_TLS = `@@require_secure_transport
      OR EXISTS (SELECT 1 FROM mysql.user u WHERE u.user = account AND u.ssl_type <> '')`;

const CREATE_TICKET_KEY = `CREATE FUNCTION ${TICKET_KEY}() RETURNS CHAR(64) CHARSET ascii NO SQL
  RETURN '${randomBytes(32).toString('hex')}'`;

/**
 * A placeholder for the secret key in the procedures' SQL. When the procedures are installed, the
 * placeholder is replaced with the result of {@link TICKET_KEY}, so that logins need not call that
 * function.
 */
export const KEY_PLACEHOLDER = '<ticket key>';

/** The error number with which {@link ENTER} refuses a session. The message is the reason. */
export const REFUSED = 1644;

/**
 * The procedure that the gateway calls to set up a client's session. It checks the account and the
 * member, and sets the GTID tag for the session's commits. MySQL parses the procedure again in each
 * session, so the procedure is kept short: it has only the steps that need the definer's
 * privileges.
 *
 * All accounts share the GTID tags, so using a tag requires a ticket: a hash with a secret key,
 * which only a gateway can compute. Keep the key inside the IF condition. In an ordinary statement,
 * the key would be visible in the process list.
 *
 * Before this call, the gateway marks the session with a user variable. The mark identifies the
 * sessions to kill if the gateway later loses its lease (its reservation of GTID tags).
 */
const CREATE_ENTER = `CREATE PROCEDURE ${ENTER}(known_epoch BIGINT UNSIGNED, is_writer BOOL, adds_tls BOOL,
  tag VARBINARY(32), ticket VARBINARY(64), caller CHAR(16) CHARSET ascii, known_lease VARBINARY(36))
BEGIN
  DECLARE refusal VARBINARY(8);
  SELECT IFNULL(
    (SELECT MIN(IF(host = '%', 'tls', 'hosts')) FROM mysql.user
      WHERE user IN ('', LEFT(USER(), CHAR_LENGTH(USER()) - LOCATE('@', REVERSE(USER()))))
      AND (host <> '%' OR adds_tls AND user <> '' AND (ssl_type <> '' OR @@require_secure_transport))),
    IF(known_lease = '' OR known_lease = (SELECT lease FROM ${LEASE_TABLE} WHERE process = caller), '', 'lease'))
  INTO refusal FROM ${EPOCH_TABLE} WHERE id = 1 AND epoch = known_epoch
    AND (NOT is_writer OR server_uuid = @@server_uuid AND NOT @@read_only AND NOT @@offline_mode);
  COMMIT AND NO CHAIN NO RELEASE;
  IF refusal = '' AND @@gtid_next = 'AUTOMATIC' AND (tag = '' OR ticket =
      SHA2(CONCAT_WS(' ', tag, CONNECTION_ID(), @@server_uuid, known_epoch, '${KEY_PLACEHOLDER}'), 256)) THEN
    SET SESSION gtid_next = CONCAT_WS(':', 'AUTOMATIC', NULLIF(tag, ''));
  ELSE
    SET refusal = IF(refusal = '', 'ticket', IFNULL(refusal, 'member'));
    SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = ${REFUSED}, MESSAGE_TEXT = refusal;
  END IF;
END`;

/**
 * Moves a session that has entered to a shared GTID tag. Its tickets differ from those of
 * {@link ENTER}, so that no session can return to a tag that has passed to another account.
 */
const CREATE_SWITCH_TAG = `CREATE PROCEDURE ${SWITCH_TAG}(known_epoch BIGINT UNSIGNED, tag VARBINARY(32), ticket VARBINARY(64))
IF ticket = SHA2(CONCAT_WS(' ', 'shared', tag, CONNECTION_ID(), @@server_uuid, known_epoch, '${KEY_PLACEHOLDER}'), 256) THEN
  SET SESSION gtid_next = CONCAT('AUTOMATIC:', tag);
ELSE
  SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = ${REFUSED}, MESSAGE_TEXT = 'ticket';
END IF`;

/**
 * Checks the host and TLS restrictions of an account whose password has expired. Such an account
 * cannot call procedures, so this procedure runs on one of the gateway's own connections instead of
 * in the client's session.
 */
const CREATE_CHECK_ACCOUNT = `CREATE PROCEDURE ${CHECK_ACCOUNT}(${ACCOUNT})
  SELECT ${HAS_HOSTS} AS hasHosts, ${NEEDS_TLS} AS needsTls,
    @@max_allowed_packet AS maxPacketBytes
  FROM mysql.user WHERE user = account AND host = '%'`;

/**
 * Returns fingerprints of an account's password hashes. A fingerprint hides the salt, so it is of
 * no use for guessing a password.
 */
const CREATE_READ_PASSWORDS = `CREATE PROCEDURE ${READ_PASSWORDS}(${ACCOUNT})
  SELECT IFNULL(user_attributes->>'$.Password_locking.failed_login_attempts', 0) > 0 AS canBeLocked,
    SHA2(authentication_string, 256) AS latest,
    SHA2(user_attributes->>'$.additional_password', 256) AS retained
  FROM mysql.user WHERE user = account AND host = '%'`;

/** Tells whether a password is the last one that holdfast has set. See `fingerprintOf`. */
const CREATE_CHECK_FINGERPRINT = `CREATE PROCEDURE ${CHECK_FINGERPRINT}(${ACCOUNT}, fingerprint VARBINARY(32))
  SELECT user_attributes->>'$.metadata.holdfast' <=> fingerprint AS isNewest
  FROM mysql.user WHERE user = account AND host = '%'`;

/** Tells whether an account's connections or queries are limited. A login of its own would count. */
const CREATE_CHECK_LIMITS = `CREATE PROCEDURE ${CHECK_LIMITS}(${ACCOUNT})
  SELECT max_questions OR max_connections OR max_user_connections OR @@global.max_user_connections AS isLimited
  FROM mysql.user WHERE user = account AND host = '%'`;

/**
 * Finds the MySQL session for a connection ID that the gateway gave to a client. The gateway marks
 * each session with a user variable whose name contains that ID. Returns the session's real
 * connection ID and its user. The user is needed because another account could forge the mark.
 */
const CREATE_FIND_SESSION = `CREATE PROCEDURE ${FIND_SESSION}(id BIGINT UNSIGNED)
  SELECT processlist_id AS thread, CONVERT(processlist_user USING utf8mb4) AS user
  FROM ${MARKS} JOIN performance_schema.threads USING (thread_id)
  WHERE variable_name = CONCAT('${SESSION_MARK}', id) ORDER BY thread DESC`;

/**
 * Kills an application's session for an account of the role `admin`. That role cannot have
 * CONNECTION_ADMIN, which would also let it write despite `offline_mode` and `read_only`.
 */
const CREATE_KILL_AS_ADMIN = `CREATE PROCEDURE ${KILL_AS_ADMIN}(${ACCOUNT}, victim BIGINT UNSIGNED, only_query BOOL)
  IF NOT EXISTS (SELECT 1 FROM mysql.user WHERE user = account AND host = '%'
      AND create_user_priv = 'Y' AND user_attributes->>'$.metadata.holdfast_role' = 'admin')
    OR NOT EXISTS (SELECT 1 FROM performance_schema.threads WHERE processlist_id = victim
      AND LEFT(processlist_user, 9) <> 'holdfast_'
      AND processlist_user NOT IN ('root', 'system user', 'event_scheduler')) THEN
    SIGNAL SQLSTATE '45000';
  ELSEIF only_query THEN KILL QUERY victim;
  ELSE KILL victim;
  END IF`;

export const SESSION_ROUTINES: Routines = {
  [TICKET_KEY]: CREATE_TICKET_KEY,
  [ENTER]: CREATE_ENTER,
  [SWITCH_TAG]: CREATE_SWITCH_TAG,
  [CHECK_ACCOUNT]: CREATE_CHECK_ACCOUNT,
  [READ_PASSWORDS]: CREATE_READ_PASSWORDS,
  [CHECK_FINGERPRINT]: CREATE_CHECK_FINGERPRINT,
  [KILL_AS_ADMIN]: CREATE_KILL_AS_ADMIN,
  [CHECK_LIMITS]: CREATE_CHECK_LIMITS,
  [FIND_SESSION]: CREATE_FIND_SESSION,
};
