import { randomBytes } from 'node:crypto';
import { EPOCH_TABLE, USERS } from '../../common/names.ts';
import { qualified, type Routines } from './routine.ts';

export const TICKET_KEY = qualified('gateway_ticket_key_1');
export const ENTER = qualified('gateway_enter_4');
const REFUSE = qualified('gateway_refuse_1');
export const CHECK_ACCOUNT = qualified('gateway_check_account_1');
export const READ_PASSWORDS = qualified('gateway_read_passwords_1');
export const FIND_SESSION = qualified('gateway_find_session_1');

/*
 * A session is marked by the names of user variables, which SQL cannot remove. A named lock would
 * turn off MySQL's retry after a metadata lock deadlock.
 */
export const TAG_MARK = 'holdfast.tag.';
export const SESSION_MARK = 'holdfast.session.';
const MARKS = 'performance_schema.user_variables_by_thread';

const ACCOUNT = 'account VARCHAR(32) CHARSET utf8mb4 COLLATE utf8mb4_bin';

const HAS_HOSTS = `account IN ('${Object.values(USERS).join("', '")}')
      OR EXISTS (SELECT 1 FROM mysql.user u WHERE u.user IN (account, '') AND u.host <> '%')`;
const NEEDS_TLS = `@@require_secure_transport
      OR EXISTS (SELECT 1 FROM mysql.user u WHERE u.user = account AND u.ssl_type <> '')`;

const CREATE_TICKET_KEY = `CREATE FUNCTION ${TICKET_KEY}() RETURNS CHAR(64) CHARSET ascii NO SQL
  RETURN '${randomBytes(32).toString('hex')}'`;

/** The installer replaces it with the value of {@link TICKET_KEY}, which spares each login a call. */
export const KEY_PLACEHOLDER = '<ticket key>';

/** The error number with which {@link ENTER} refuses a session. */
export const REFUSED = 1644;

/** The message is the reason. For `taken`, it leaves the marks of all tags in a variable. */
const CREATE_REFUSE = `CREATE PROCEDURE ${REFUSE}(reason VARCHAR(8) CHARSET ascii)
BEGIN
  SELECT IFNULL(JSON_ARRAYAGG(variable_name), '[]') INTO @holdfast.report FROM ${MARKS}
    WHERE reason = 'taken' AND variable_name LIKE '${TAG_MARK}%';
  SET reason = IF(reason = '', 'ticket', IFNULL(reason, 'member'));
  SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = ${REFUSED}, MESSAGE_TEXT = reason;
END`;

/**
 * Checks the account and the member, and tags the session's commits. MySQL parses it again in each
 * session, so it has only what needs the definer's privileges.
 *
 * All accounts share the tags, so a tag needs a ticket that only a gateway can compute. The key must
 * stay in the condition: the process list shows the text of a statement.
 *
 * The caller has marked its session. The tag is refused while another one has that mark: it may have
 * outlived its gateway, and can still commit. An older gateway checks first and marks afterwards, and
 * holds a lock in between.
 */
const CREATE_ENTER = `CREATE PROCEDURE ${ENTER}(known_epoch BIGINT UNSIGNED, is_writer BOOL, adds_tls BOOL,
  tag VARBINARY(32), ticket VARBINARY(64))
BEGIN
  DECLARE refusal VARBINARY(8);
  SELECT IFNULL(
    (SELECT MIN(IF(host = '%', 'tls', 'hosts')) FROM mysql.user
      WHERE user IN ('', LEFT(USER(), CHAR_LENGTH(USER()) - LOCATE('@', REVERSE(USER()))))
      AND (host <> '%' OR adds_tls AND user <> '' AND (ssl_type <> '' OR @@require_secure_transport))),
    IF(tag = '' OR IS_FREE_LOCK(CONCAT('${TAG_MARK}', tag))
      AND NOT EXISTS (SELECT 1 FROM ${MARKS} WHERE variable_name = CONCAT('${TAG_MARK}', tag)
        AND NOT thread_id <=> PS_CURRENT_THREAD_ID()), '', 'taken'))
  INTO refusal FROM ${EPOCH_TABLE} WHERE id = 1 AND epoch = known_epoch
    AND (NOT is_writer OR server_uuid = @@server_uuid AND NOT @@read_only AND NOT @@offline_mode);
  COMMIT AND NO CHAIN NO RELEASE;
  IF refusal = '' AND @@gtid_next = 'AUTOMATIC' AND (tag = '' OR ticket =
      SHA2(CONCAT_WS(' ', tag, CONNECTION_ID(), @@server_uuid, known_epoch, '${KEY_PLACEHOLDER}'), 256)) THEN
    SET SESSION gtid_next = CONCAT_WS(':', 'AUTOMATIC', NULLIF(tag, ''));
  ELSE
    CALL ${REFUSE}(refusal);
  END IF;
END`;

/** For an account whose password has expired, and which can therefore call nothing itself. */
const CREATE_CHECK_ACCOUNT = `CREATE PROCEDURE ${CHECK_ACCOUNT}(${ACCOUNT})
  SELECT ${HAS_HOSTS} AS hasHosts, ${NEEDS_TLS} AS needsTls,
    @@max_allowed_packet AS maxPacketBytes
  FROM mysql.user WHERE user = account AND host = '%'`;

/** A fingerprint hides the salt, so it is of no use for guessing a password. */
const CREATE_READ_PASSWORDS = `CREATE PROCEDURE ${READ_PASSWORDS}(${ACCOUNT})
  SELECT IFNULL(user_attributes->>'$.Password_locking.failed_login_attempts', 0) > 0 AS canBeLocked,
    SHA2(authentication_string, 256) AS latest,
    SHA2(user_attributes->>'$.additional_password', 256) AS retained
  FROM mysql.user WHERE user = account AND host = '%'`;

/** The member's ID for a gateway's connection ID. Another account can imitate the mark. */
const CREATE_FIND_SESSION = `CREATE PROCEDURE ${FIND_SESSION}(id BIGINT UNSIGNED)
  SELECT processlist_id AS thread, CONVERT(processlist_user USING utf8mb4) AS user
  FROM ${MARKS} JOIN performance_schema.threads USING (thread_id)
  WHERE variable_name = CONCAT('${SESSION_MARK}', id) ORDER BY thread DESC`;

export const SESSION_ROUTINES: Routines = {
  [TICKET_KEY]: CREATE_TICKET_KEY,
  [REFUSE]: CREATE_REFUSE,
  [ENTER]: CREATE_ENTER,
  [CHECK_ACCOUNT]: CREATE_CHECK_ACCOUNT,
  [READ_PASSWORDS]: CREATE_READ_PASSWORDS,
  [FIND_SESSION]: CREATE_FIND_SESSION,
};
