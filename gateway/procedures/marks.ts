/*
 * A session is marked by the names of user variables, which SQL cannot remove. A named lock would
 * turn off MySQL's retry after a metadata lock deadlock.
 */

export const TAG_MARK = 'holdfast.tag.';
export const SESSION_MARK = 'holdfast.session.';

/** A search by name visits every session, so no login may need one. */
export const MARKS = 'performance_schema.user_variables_by_thread';
