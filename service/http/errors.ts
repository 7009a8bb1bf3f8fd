import { STATUS_CODES } from 'node:http';
import type { Context } from 'koa';
import { Unavailable } from '../../common/mysql-client/index.ts';
import { type ProblemCode, defaultCode } from './problem-codes.ts';

/** An invalid body field or query parameter. */
export interface FieldError {
  /** The field's name. Empty if the error concerns the whole body. */
  readonly field: string;
  readonly detail: string;
  /** JSON pointer to the field in the body, as a URI fragment (RFC 6901). */
  readonly pointer?: string;
}

/** The content of a problem response, apart from its status. */
export interface ProblemDetails {
  /** Default: the generic code for the HTTP status. */
  readonly code?: ProblemCode;
  readonly detail: string;
  readonly errors?: readonly FieldError[];
  readonly headers?: Readonly<Record<string, string>>;
}

/** A response of type `application/problem+json` (RFC 9457). */
export class Problem extends Error {
  override name = 'Problem';
  readonly status: number;
  readonly details: ProblemDetails;

  constructor(status: number, details: ProblemDetails, options?: ErrorOptions) {
    super(details.detail, options);
    this.status = status;
    this.details = details;
  }

  /** Returns the problem document for the response body. */
  toJSON(): Record<string, unknown> {
    const { status } = this;
    const { code = defaultCode(status), detail, errors } = this.details;
    const title = STATUS_CODES[status] ?? 'Error';
    return { type: 'about:blank', title, status, code, detail, ...(errors && { errors }) };
  }
}

export const PROBLEM_TYPE = 'application/problem+json';

/**
 * These limits keep an error response small, even if the request has thousands of invalid field
 * names.
 */
const MAX_ERRORS = 20;
const MAX_NAME = 64;

/** Shortens text from the request before a response repeats it. */
const clip = (text: string): string =>
  text.length > MAX_NAME ? `${text.slice(0, MAX_NAME).toWellFormed()}…` : text;

/** JSON pointer to a top-level field, as a URI fragment. */
export function pointerTo(field: string): string {
  const escaped = field.replaceAll('~', '~0').replaceAll('/', '~1');
  return `#/${encodeURIComponent(escaped.toWellFormed())}`;
}

/** Lists invalid query parameters (400) or body fields (422), in `errors` and in `detail`. */
export function invalid(status: 400 | 422, all: readonly FieldError[]): Problem {
  const errors = all
    .slice(0, MAX_ERRORS)
    .map((error) =>
      error.field.length > MAX_NAME ? { field: clip(error.field), detail: error.detail } : error,
    );
  const sentences = errors.map(({ field, detail }) => `${field} ${detail}`.trim());
  if (all.length > errors.length) sentences.push(`and ${all.length - errors.length} more errors`);
  const code = status === 400 ? 'INVALID_PARAMETER' : 'VALIDATION_FAILED';
  return new Problem(status, { code, detail: sentences.join('; '), errors });
}

/** The 404 for a path that matches no route. */
export const noSuchPath = (): Problem =>
  new Problem(404, { detail: 'No resource exists at this path. See /api/openapi.json' });

/**
 * Builds a 404 response.
 * @param what names the missing resource, such as "property 7"
 */
export const notFound = (what: string): Problem =>
  new Problem(404, { detail: `The ${clip(what)} does not exist` });

/** A 503 that asks the client to retry in one second. */
export const notNow = (
  detail: string,
  cause?: unknown,
  code: ProblemCode = 'SERVICE_UNAVAILABLE',
): Problem => new Problem(503, { code, detail, headers: { 'retry-after': '1' } }, { cause });

/** Responds with a problem document. */
export function sendError(ctx: Context, error: unknown): void {
  const problem = error instanceof Problem ? error : toProblem(error);
  ctx.set({ ...problem.details.headers });
  ctx.status = problem.status;
  // Set the body before the content type, because Koa's body setter also sets a type.
  ctx.body = JSON.stringify(problem);
  ctx.set('content-type', PROBLEM_TYPE);
}

type Mapped = readonly [status: number, code: ProblemCode, detail: string];

/**
 * The HTTP responses for constraint violations, by MySQL error number. They also cover constraints
 * that a schema migration may add.
 */
const VIOLATIONS: Readonly<Record<number, Mapped>> = {
  1062: [409, 'DUPLICATE_ENTRY', 'A row with these values already exists (unique key)'],
  1451: [
    409,
    'ROW_REFERENCED',
    'Another row references this row (foreign key). Remove that reference first',
  ],
  1452: [
    409,
    'REFERENCE_NOT_FOUND',
    'The values reference a row that does not exist (foreign key)',
  ],
  3819: [422, 'CONSTRAINT_VIOLATION', 'The values violate a CHECK constraint of the table'],
  1644: [422, 'CONSTRAINT_VIOLATION', 'A trigger of the table rejected the values'],
};

const INTERNAL: Mapped = [
  500,
  'INTERNAL_ERROR',
  'Internal error. Search the log for the ID in the X-Request-Id header',
];

/**
 * Maps a read timeout or a constraint violation to its HTTP response. Any other error is a bug, and
 * gets 500.
 */
function toProblem(cause: unknown): Problem {
  if (cause instanceof Unavailable)
    return notNow('The database did not respond in time. Retry the request', cause, 'READ_TIMEOUT');
  const { errno = 0 } = cause as { readonly errno?: number };
  const [status, code, detail] = VIOLATIONS[errno] ?? INTERNAL;
  return new Problem(status, { code, detail }, { cause });
}
