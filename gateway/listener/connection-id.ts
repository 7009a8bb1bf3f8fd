/**
 * The lowest connection ID that a gateway gives to a client. The value is far above MySQL's own
 * connection IDs, so the gateway can tell which kind of ID a KILL statement names.
 */
export const FIRST_CONNECTION_ID = 2 ** 30;
/** The number of connection IDs that are reserved for each gateway. */
export const IDS = 2 ** 24;

/** Returns the index of the gateway that assigned this connection ID to a client. */
export const gatewayOf = (connectionId: number): number =>
  Math.floor((connectionId - FIRST_CONNECTION_ID) / IDS);
