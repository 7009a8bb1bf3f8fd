/*
 * A session is marked by the names of user variables, which SQL cannot remove. A named lock would
 * turn off MySQL's retry after a metadata lock deadlock.
 */

export const TAG_MARK = 'holdfast.tag.';
export const SESSION_MARK = 'holdfast.session.';

/** Searching this table by variable name scans every session, so logins must not do that. */
export const MARKS = 'performance_schema.user_variables_by_thread';
