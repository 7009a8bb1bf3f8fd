/** The MySQL errors after which a retry can succeed. Each program selects those that it retries. */
export const RETRYABLE = {
  tooManyConnections: 1040, // ER_CON_COUNT_ERROR
  serverShutdown: 1053, // ER_SERVER_SHUTDOWN
  normalShutdown: 1077, // ER_NORMAL_SHUTDOWN
  shutdownComplete: 1079, // ER_SHUTDOWN_COMPLETE
  abortingConnection: 1152, // ER_ABORTING_CONNECTION
  netReadError: 1158, // ER_NET_READ_ERROR
  netReadTimeout: 1159, // ER_NET_READ_INTERRUPTED
  netWriteError: 1160, // ER_NET_ERROR_ON_WRITE
  netWriteTimeout: 1161, // ER_NET_WRITE_INTERRUPTED
  errorDuringCommit: 1180, // ER_ERROR_DURING_COMMIT
  newAbortingConnection: 1184, // ER_NEW_ABORTING_CONNECTION
  tooManyUserConnections: 1203, // ER_TOO_MANY_USER_CONNECTIONS
  lockWaitTimeout: 1205, // ER_LOCK_WAIT_TIMEOUT
  deadlock: 1213, // ER_LOCK_DEADLOCK
  userLimitReached: 1226, // ER_USER_LIMIT_REACHED
  readOnlyOption: 1290, // ER_OPTION_PREVENTS_STATEMENT
  queryInterrupted: 1317, // ER_QUERY_INTERRUPTED
  tableDefinitionChanged: 1412, // ER_TABLE_DEF_CHANGED
  needReprepare: 1615, // ER_NEED_REPREPARE
  readOnlyTransaction: 1792, // ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION
  readOnlyMode: 1836, // ER_READ_ONLY_MODE
  connectionKilled: 1927, // MariaDB's ER_CONNECTION_KILLED, which proxies also use
  serverGone: 2006, // CR_SERVER_GONE_ERROR
  serverLost: 2013, // CR_SERVER_LOST
  offlineMode: 3032, // ER_SERVER_OFFLINE_MODE
  userLockDeadlock: 3058, // ER_USER_LOCK_DEADLOCK
  commitHookFailed: 3100, // ER_RUN_HOOK_ERROR
  rollbackDuringCommit: 3101, // ER_TRANSACTION_ROLLBACK_DURING_COMMIT
  sessionKilled: 3169, // ER_SESSION_WAS_KILLED
  idleTimeout: 4031, // ER_CLIENT_INTERACTION_TIMEOUT
} as const;

/** The errors that a session gets when its member is demoted or stopped. */
export const DEMOTION_ERRORS: ReadonlySet<number> = new Set([
  RETRYABLE.serverShutdown,
  RETRYABLE.readOnlyOption,
  RETRYABLE.queryInterrupted,
  RETRYABLE.readOnlyMode,
  RETRYABLE.offlineMode,
  RETRYABLE.sessionKilled,
]);

/** The errors that mean that a member was demoted, or has refused or closed the connection. */
export const UNAVAILABLE_ERRORS: ReadonlySet<number> = new Set([
  ...DEMOTION_ERRORS,
  RETRYABLE.tooManyConnections,
  RETRYABLE.idleTimeout,
]);

const ER_CLONE_DONOR = 3862;

/** Whether a CLONE was refused because its donor serves another one (the donor's error 3634). */
export const isDonorBusy = (error: unknown): boolean =>
  error instanceof Error &&
  'errno' in error &&
  error.errno === ER_CLONE_DONOR &&
  /\b3634\b/.test(error.message);
