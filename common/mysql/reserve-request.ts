/**
 * When a file whose name begins like this appears in the data directory of a full member, the
 * supervising process releases the reserve: see common/servers/mysql/reserve.sh.
 */
export const RESERVE_REQUEST_FILE = 'reserve.requested';

/** A volume with less free space is full. InnoDB extends a large table in steps of this size. */
export const FULL_BYTES = 4 * 2 ** 20;
