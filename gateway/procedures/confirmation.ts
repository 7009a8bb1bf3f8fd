import { EPOCH_TABLE } from '../../common/names.ts';
import { BARRIER_TABLE } from './barrier.ts';
import { qualified, type Routines } from './routine.ts';

export const CONFIRM_EPOCH = qualified('gateway_confirm_epoch_1');

/** The ID of a row that no other transaction ever sees. */
const TRANSIENT = -2;

/**
 * Commits a transaction that changes nothing, but needs an acknowledgment. Its row lock keeps
 * further calls from piling up behind a hung commit.
 */
const CREATE_CONFIRM_EPOCH = `CREATE PROCEDURE ${CONFIRM_EPOCH}()
BEGIN
  START TRANSACTION READ WRITE;
  IF EXISTS (SELECT 1 FROM ${EPOCH_TABLE} WHERE server_uuid = @@server_uuid AND NOT @@read_only) THEN
    INSERT INTO ${BARRIER_TABLE} VALUES (${TRANSIENT}, 0);
    DELETE FROM ${BARRIER_TABLE} WHERE gateway = ${TRANSIENT};
  END IF;
  COMMIT AND NO CHAIN NO RELEASE;
END`;

/** Renews the epoch lease while no replica can be queried. */
export const CONFIRMING_COMMIT = `CALL ${CONFIRM_EPOCH}(); SELECT epoch FROM ${EPOCH_TABLE} LIMIT 1`;

export const CONFIRMATION_ROUTINES: Routines = { [CONFIRM_EPOCH]: CREATE_CONFIRM_EPOCH };
