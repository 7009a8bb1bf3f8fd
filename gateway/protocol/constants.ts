/* Constants of the MySQL client/server protocol. */

/** A payload of this length is continued in the next packet. */
export const MAX_PAYLOAD = 0xff_ff_ff;

export const HEADER = {
  ok: 0x00,
  moreData: 0x01,
  localFile: 0xfb,
  eof: 0xfe,
  error: 0xff,
} as const;

export const COM = {
  quit: 1,
  initDb: 2,
  query: 3,
  fieldList: 4,
  statistics: 9,
  ping: 14,
  changeUser: 17,
  prepare: 22,
  execute: 23,
  sendLongData: 24,
  closeStatement: 25,
  resetStatement: 26,
  setOption: 27,
  fetch: 28,
  resetConnection: 31,
  clone: 32,
} as const;

export const CAPABILITY = {
  longPassword: 1,
  foundRows: 1 << 1,
  longFlag: 1 << 2,
  connectWithDb: 1 << 3,
  zlib: 1 << 5,
  localFiles: 1 << 7,
  ignoreSpace: 1 << 8,
  protocol41: 1 << 9,
  interactive: 1 << 10,
  ssl: 1 << 11,
  transactions: 1 << 13,
  secureConnection: 1 << 15,
  multiStatements: 1 << 16,
  multiResults: 1 << 17,
  preparedMultiResults: 1 << 18,
  pluginAuth: 1 << 19,
  connectionAttributes: 1 << 20,
  expiredPasswords: 1 << 22,
  sessionTrack: 1 << 23,
  deprecateEof: 1 << 24,
  zstd: 1 << 26,
  queryAttributes: 1 << 27,
} as const;

/** The capabilities that the gateway always uses, with clients and with members. */
export const BASE_CAPABILITIES =
  CAPABILITY.longPassword |
  CAPABILITY.longFlag |
  CAPABILITY.protocol41 |
  CAPABILITY.transactions |
  CAPABILITY.secureConnection |
  CAPABILITY.pluginAuth;

/** The optional capabilities that a client may choose. The gateway passes them on to the member. */
export const CLIENT_CHOICES =
  CAPABILITY.foundRows |
  CAPABILITY.localFiles |
  CAPABILITY.ignoreSpace |
  CAPABILITY.interactive |
  CAPABILITY.multiStatements |
  CAPABILITY.multiResults |
  CAPABILITY.preparedMultiResults |
  CAPABILITY.expiredPasswords |
  CAPABILITY.sessionTrack;

export const STATUS = {
  inTransaction: 1,
  autocommit: 1 << 1,
  moreResults: 1 << 3,
  cursorExists: 1 << 6,
  noBackslashEscapes: 1 << 9,
  outParameters: 1 << 12,
  inReadOnlyTransaction: 1 << 13,
  sessionStateChanged: 1 << 14,
} as const;

/** The server status flags that persist after a transaction ends. */
export const SESSION_STATUS = STATUS.autocommit | STATUS.noBackslashEscapes;

/**
 * The server status flags that must be the same when a transaction is replayed after a failover.
 * The other flags, such as "no index used", are only advisory.
 */
export const STABLE_STATUS =
  SESSION_STATUS |
  STATUS.inTransaction |
  STATUS.moreResults |
  STATUS.outParameters |
  STATUS.inReadOnlyTransaction;

export const ERRNO = {
  diskFull: 1021,
  tableFull: 1114,
  tooManyConnections: 1040,
  handshake: 1043,
  databaseAccessDenied: 1044,
  accessDenied: 1045,
  noDatabase: 1046,
  unknownCommand: 1047,
  unknownDatabase: 1049,
  serverShutdown: 1053,
  syntax: 1064,
  noSuchThread: 1094,
  killDenied: 1095,
  tableAccessDenied: 1142,
  noSuchTable: 1146,
  packetTooLarge: 1153,
  tooManyUserConnections: 1203,
  lockWaitTimeout: 1205,
  wrongArguments: 1210,
  deadlock: 1213,
  userLimitReached: 1226,
  notSupported: 1235,
  unknownStatement: 1243,
  readOnly: 1290,
  noSuchProcedure: 1305,
  interrupted: 1317,
  procedureAccessDenied: 1370,
  xaState: 1399,
  noSuchAccountToGrant: 1410,
  noOpenCursor: 1421,
  pluginNotLoaded: 1524,
  mustChangePassword: 1820,
  executionTimeout: 3024,
  offlineMode: 3032,
  idleTimeout: 4031,
  unknown: 1105,
} as const;
