import { EPOCH_TABLE } from '../../common/names.ts';
import { MARKS } from './marks.ts';
import { qualified, type Routines } from './routine.ts';

/** Stores, for each gateway with clients, the last epoch in which it finished its replays. */
export const BARRIER_TABLE = qualified('gateway_barrier');
/** The `gateway` value of the row with the last epoch in which any gateway admitted statements. */
export const OPENED = -1;
export const RECORD_EPOCH = qualified('gateway_record_epoch_2');
export const WITHDRAW = qualified('gateway_withdraw_1');
export const EXCHANGE_POSITIONS = qualified('gateway_exchange_positions_1');

export const CREATE_BARRIER_TABLE = `CREATE TABLE IF NOT EXISTS ${BARRIER_TABLE} (
  gateway SMALLINT NOT NULL PRIMARY KEY,
  epoch BIGINT UNSIGNED NOT NULL)`;

/**
 * Writes the current epoch to a row of the barrier table. A call that arrives after another
 * failover changes nothing.
 */
const CREATE_RECORD_EPOCH = `CREATE PROCEDURE ${RECORD_EPOCH}(id SMALLINT, reached BIGINT UNSIGNED)
BEGIN
  START TRANSACTION READ WRITE;
  IF reached = (SELECT MAX(epoch) FROM ${EPOCH_TABLE}) THEN
    INSERT INTO ${BARRIER_TABLE} VALUES (id, reached) ON DUPLICATE KEY UPDATE epoch = reached;
  END IF;
  COMMIT AND NO CHAIN NO RELEASE;
END`;

/**
 * Deletes a gateway's row. The call can wait for a lock long after its caller has timed out, so it
 * keeps a row of a later epoch.
 */
const CREATE_WITHDRAW = `CREATE PROCEDURE ${WITHDRAW}(id SMALLINT, latest BIGINT UNSIGNED)
BEGIN
  START TRANSACTION READ WRITE;
  DELETE FROM ${BARRIER_TABLE} WHERE gateway = id AND epoch <= latest;
  COMMIT AND NO CHAIN NO RELEASE;
END`;

const replayLock = (gateway: string): string =>
  `CONCAT_WS('.', 'holdfast.replay', known_epoch, ${gateway})`;

/**
 * Publishes this gateway's position in the replay order, and returns the lowest position of the
 * other gateways that the barrier waits for (-1 if a gateway has not reported yet). To avoid a
 * commit at each step, a position is a user variable, in a session that is found by its named lock.
 */
const CREATE_EXCHANGE_POSITIONS = `CREATE PROCEDURE ${EXCHANGE_POSITIONS}(known_epoch BIGINT UNSIGNED, id SMALLINT, own BIGINT)
BEGIN
  SET @holdfast.position = own;
  DO IFNULL(IS_USED_LOCK(${replayLock('id')}), GET_LOCK(${replayLock('id')}, 0));
  SELECT MIN(IFNULL(CAST(variable_value AS SIGNED), -1)) AS others
  FROM (SELECT DISTINCT PS_THREAD_ID(IS_USED_LOCK(${replayLock('gateway')})) AS thread
    FROM ${BARRIER_TABLE} WHERE gateway NOT IN (id, ${OPENED}) AND epoch < known_epoch
    AND epoch >= (SELECT epoch FROM ${BARRIER_TABLE} WHERE gateway = ${OPENED})) AS awaited
  LEFT JOIN ${MARKS} ON thread_id = thread AND variable_name = 'holdfast.position';
END`;

export const BARRIER_ROUTINES: Routines = {
  [EXCHANGE_POSITIONS]: CREATE_EXCHANGE_POSITIONS,
  [RECORD_EPOCH]: CREATE_RECORD_EPOCH,
  [WITHDRAW]: CREATE_WITHDRAW,
};
