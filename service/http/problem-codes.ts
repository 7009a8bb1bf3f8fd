import { HTTP_PROBLEMS } from '../../common/servers/nginx/problems.ts';

const SERVICE_CODES = {
  INVALID_PARAMETER: [400, 'A query parameter is unknown, repeated or out of range.'],
  INVALID_HEADER: [400, '`Idempotency-Key`, `If-Match` or `If-None-Match` is malformed.'],
  INVALID_JSON: [400, 'The body is empty or has a JSON syntax error.'],
  INVALID_ENCODING: [400, 'The body is not valid in its character encoding.'],
  TOKEN_REQUIRED: [401, 'The request needs a bearer token.'],
  INVALID_TOKEN: [401, 'The bearer token is unknown or was revoked.'],
  ORIGIN_NOT_ALLOWED: [
    403,
    'A request without a token reached a local stack or a kind cluster under a host name that is not allowed.',
  ],
  DUPLICATE_ENTRY: [409, 'The write violates a unique key.'],
  ROW_REFERENCED: [409, 'Another row references this row through a foreign key.'],
  REFERENCE_NOT_FOUND: [409, 'A foreign key references a row that does not exist.'],
  UNSUPPORTED_MEDIA_TYPE: [415, 'The content type, charset or content encoding is unsupported.'],
  CROSS_ORIGIN_REQUEST: [415, 'A browser sent the request from another origin.'],
  EXPECTATION_FAILED: [417, '`Expect` is not `100-continue`.'],
  VALIDATION_FAILED: [422, 'Fields of the body are invalid. `errors` lists them.'],
  CONSTRAINT_VIOLATION: [422, 'A `CHECK` constraint or a trigger rejected the values.'],
  IDEMPOTENCY_KEY_REUSED: [422, 'The `Idempotency-Key` was used for a different request.'],
  READ_TIMEOUT: [503, 'No MySQL member responded in time. Retry the request.'],
  WRITE_UNCONFIRMED: [503, 'The outcome is unknown. Retry with the same `Idempotency-Key`.'],
} as const;

/** The `code` of a problem document. Codes are stable across releases; `detail` is not. */
export type ProblemCode =
  | keyof typeof SERVICE_CODES
  | (typeof HTTP_PROBLEMS)[keyof typeof HTTP_PROBLEMS]['code'];

export interface ProblemKind {
  readonly code: string;
  readonly status: number;
  readonly meaning: string;
}

/** Every code that the service or nginx responds with, ordered by status. */
export const PROBLEM_KINDS: readonly ProblemKind[] = [
  ...Object.entries(HTTP_PROBLEMS).map(([status, { code, detail }]) => ({
    code,
    status: Number(status),
    meaning: detail,
  })),
  ...Object.entries(SERVICE_CODES).map(([code, [status, meaning]]) => ({ code, status, meaning })),
].toSorted((a, b) => a.status - b.status);

/** The default error code for an HTTP status. */
export const defaultCode = (status: number): string =>
  PROBLEM_KINDS.find((kind) => kind.status === status)?.code ??
  (status < 500 ? 'BAD_REQUEST' : 'INTERNAL_ERROR');
