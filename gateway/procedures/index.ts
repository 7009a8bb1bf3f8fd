import { USERS } from '../../common/names.ts';
import { BARRIER_ROUTINES, EXCHANGE_POSITIONS, RECORD_EPOCH, WITHDRAW } from './barrier.ts';
import { CONFIRM_EPOCH, CONFIRMATION_ROUTINES } from './confirmation.ts';
import { INSPECT, INSPECTION_ROUTINES } from './inspection.ts';
import { ACQUIRE_LEASE, LEASE_ROUTINES, REVOKE_LEASE, SURVEY } from './leases.ts';
import {
  LIST_ACCOUNTS,
  LIST_DEPENDENT_TABLES,
  LIST_INDEXES,
  LIST_PROGRAMS,
  LIST_ROUTINES,
} from './lists.ts';
import { CLEAR_INSERT_ID, RESTORE_COUNTS, RESULT_ROUTINES } from './results.ts';
import { qualified, type Routines } from './routine.ts';
import {
  CHECK_ACCOUNT,
  CHECK_FINGERPRINT,
  CHECK_LIMITS,
  KILL_AS_ADMIN,
  ENTER,
  FIND_SESSION,
  READ_PASSWORDS,
  SESSION_ROUTINES,
  SWITCH_TAG,
  TICKET_KEY,
} from './sessions.ts';
import { LOG_TIME_ZONE, TIME_ZONE_ROUTINES } from './time-zone.ts';

/*
 * The gateway's stored routines perform operations for which an application's account lacks the
 * privileges. They run with the privileges of their definer, the operator's account. Rename a
 * routine whenever you change its body, because dropping and recreating it under the same name
 * would revoke its grants.
 */

export const ADMIT = qualified('gateway_admit_9');

const grantTo = (routine: string): string => `
  SET @holdfast_grant = CONCAT('GRANT EXECUTE ON ${routine} TO ', QUOTE(account), '@''%''');
  PREPARE holdfast_grant FROM @holdfast_grant;
  EXECUTE holdfast_grant;
  DEALLOCATE PREPARE holdfast_grant;`;

/** A new entry also needs a new name for ENTER, whose missing grant makes the gateway grant all. */
const FOR_SESSIONS = [
  `FUNCTION ${INSPECT}`,
  ...[CLEAR_INSERT_ID, RESTORE_COUNTS, SWITCH_TAG, LOG_TIME_ZONE, ENTER].map(
    (name) => `PROCEDURE ${name}`,
  ),
];

/**
 * Grants an account EXECUTE on the routines that the gateway runs inside that account's sessions.
 * The gateway calls this procedure at the account's first login.
 */
const CREATE_ADMIT = `CREATE PROCEDURE ${ADMIT}(account VARCHAR(32) CHARSET utf8mb4)
BEGIN${FOR_SESSIONS.map(grantTo).join('')}
END`;

export const ROUTINES: Routines = {
  ...SESSION_ROUTINES,
  ...TIME_ZONE_ROUTINES,
  ...RESULT_ROUTINES,
  ...INSPECTION_ROUTINES,
  ...BARRIER_ROUTINES,
  ...CONFIRMATION_ROUTINES,
  ...LEASE_ROUTINES,
  ...LIST_ROUTINES,
  [ADMIT]: CREATE_ADMIT,
};

/**
 * The GRANT statements for the service account, which the gateway itself uses. Client logins on the
 * gateway's write port wait until the last grant in this list is in effect.
 */
export const GRANTS_TO_GATEWAY: readonly string[] = [
  ...[
    LIST_PROGRAMS,
    LIST_ACCOUNTS,
    LIST_DEPENDENT_TABLES,
    LIST_INDEXES,
    CHECK_ACCOUNT,
    CHECK_FINGERPRINT,
    CHECK_LIMITS,
    KILL_AS_ADMIN,
    FIND_SESSION,
    READ_PASSWORDS,
    RECORD_EPOCH,
    WITHDRAW,
    EXCHANGE_POSITIONS,
    CONFIRM_EPOCH,
    ACQUIRE_LEASE,
    REVOKE_LEASE,
    ADMIT,
    SURVEY,
  ].map((name) => `PROCEDURE ${name}`),
  `FUNCTION ${TICKET_KEY}`,
].map((routine) => `GRANT EXECUTE ON ${routine} TO '${USERS.service}'@'%'`);
