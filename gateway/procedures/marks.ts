/*
 * The gateway marks a MySQL session by creating user variables with special names, which no SQL
 * statement can remove. Named locks are not used as marks, because holding one disables MySQL's
 * automatic retry after a metadata lock deadlock.
 */

export const TAG_MARK = 'holdfast.tag.';
export const SESSION_MARK = 'holdfast.session.';

/**
 * The table that lists all sessions' user variables, including those with which the gateway
 * identifies its sessions. A search by variable name scans every session, so do not run one for
 * each login.
 */
export const MARKS = 'performance_schema.user_variables_by_thread';
