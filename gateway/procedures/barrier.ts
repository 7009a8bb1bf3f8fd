import { EPOCH_TABLE } from '../../common/names.ts';
import { MARKS } from './marks.ts';
import { qualified, type Routines } from './routine.ts';

/**
 * The table through which gateways wait for each other after a failover, before they admit new
 * statements. Each gateway that has clients has a row. The row holds the epoch (promotion number)
 * of the last primary on which the gateway finished replaying open transactions.
 */
export const BARRIER_TABLE = qualified('gateway_barrier');
/**
 * The ID of a special row in {@link BARRIER_TABLE} that belongs to no gateway. The row holds the
 * epoch of the last primary on which any gateway stopped waiting for transaction replays, and
 * admitted new client statements.
 */
export const OPENED = -1;
export const RECORD_EPOCH = qualified('gateway_record_epoch_2');
export const WITHDRAW = qualified('gateway_withdraw_1');
export const EXCHANGE_POSITIONS = qualified('gateway_exchange_positions_1');

export const CREATE_BARRIER_TABLE = `CREATE TABLE IF NOT EXISTS ${BARRIER_TABLE} (
  gateway SMALLINT NOT NULL PRIMARY KEY,
  epoch BIGINT UNSIGNED NOT NULL)`;

/**
 * Writes the epoch (promotion number) `reached` to row `id` of {@link BARRIER_TABLE}. Does nothing
 * if another failover has since started a newer epoch.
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
 * Deletes a gateway's row from {@link BARRIER_TABLE}, so that other gateways do not wait for this
 * gateway after a failover. A row with an epoch above `latest` is kept. Otherwise, a call that was
 * delayed by a lock could delete a row written after the caller timed out.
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
 * A procedure that lets gateways coordinate the order in which they replay open transactions after
 * a failover. The caller publishes its own position in that order. The result is the lowest
 * position among the other gateways that are still replaying, or -1 if any of them has not
 * published a position.
 * Positions are kept in user variables, so publishing needs no commit. Each publishing session
 * holds a named lock, by which the other gateways find the session.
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
