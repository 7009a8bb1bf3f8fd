/**
 * All errors of the operator's HTTP API, each with its status and description. Programs match on
 * these codes: never rename or reuse one.
 */
export const API_ERRORS = {
  INVALID_JSON: [400, 'The request body is not valid JSON.'],
  UNAUTHORIZED: [401, 'The bearer token is missing or wrong.'],
  NOT_FOUND: [404, 'The path does not exist.'],
  METHOD_NOT_ALLOWED: [405, 'The path accepts only POST.'],
  BODY_TOO_LARGE: [413, 'The request body exceeds 10,000 characters.'],
  INVALID_ARGUMENT: [409, 'A field of the request has the wrong type.'],
  UNKNOWN_MEMBER: [409, 'No member has that name.'],
  MEMBER_UNREACHABLE: [409, 'A member that the operation needs does not respond.'],
  OPERATOR_PAUSED: [409, 'The operator is paused.'],
  OPERATOR_STANDBY: [409, 'Another operator is the active one.'],
  NO_PRIMARY: [409, 'A switchover needs a working primary.'],
  SWITCHOVER_TIMEOUT: [409, 'The switchover did not finish in time, and was canceled.'],
  LONG_WRITER: [409, 'A long statement or large transaction prevents a switchover.'],
  SITE_REFUSED: [409, 'The state of the two sites does not allow the command.'],
  COMPARISON_PENDING: [409, 'A switchover must wait until rebuilt tables have been compared.'],
  SWITCHOVER_FAILED: [409, 'The primary did not change, or another member was promoted.'],
  RESEED_PENDING: [409, 'The operation must wait for a re-seed.'],
  UNLOGGED_DATA: [409, 'A member may have data that is in no binary log.'],
  HISTORY_DIVERGED: [409, "The member's GTID history differs from the primary's."],
  UNLOGGED_SESSION: [409, 'A session still has `sql_log_bin = 0`.'],
  CONVERSION_FAILED: [409, 'A table could not be converted to InnoDB.'],
  FAILOVER_NOT_NEEDED: [409, 'No failover is being refused, so there is no data loss to accept.'],
  NO_DATA: [409, 'No reachable member has data.'],
  PLAN_CHANGED: [409, 'The cluster has changed since the failover plan was made.'],
  SESSION_NOT_FOUND: [409, 'The session to kill does not exist.'],
  SESSION_PROTECTED: [409, 'The session to kill belongs to replication or to holdfast.'],
  OPERATION_FAILED: [409, 'Any other failure. The text gives the cause.'],
} as const satisfies Readonly<Record<string, readonly [status: number, description: string]>>;

export type ApiErrorCode = keyof typeof API_ERRORS;

/** Why a request to the operator's HTTP API was not carried out. */
export class RequestError extends Error {
  override name = 'RequestError';
  readonly code: ApiErrorCode;
  constructor(code: ApiErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
