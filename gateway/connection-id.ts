/** The connection IDs of gateways begin here, far from those of the members. */
export const FIRST_CONNECTION_ID = 2 ** 30;
/** The number of connection IDs that are reserved for each gateway. */
export const IDS = 2 ** 24;

/** The index of the gateway that has sent this ID in a greeting. */
export const gatewayOf = (connectionId: number): number =>
  Math.floor((connectionId - FIRST_CONNECTION_ID) / IDS);
