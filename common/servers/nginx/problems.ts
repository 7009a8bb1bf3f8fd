import { LIMITS } from './limits.ts';

/** The problem document (RFC 9457) of an error that nginx itself responds with. */
interface ProblemText {
  /** Stable across releases. The service uses the same code for the same error. */
  readonly code: string;
  readonly title: string;
  readonly detail: string;
}

export const HTTP_PROBLEMS = {
  400: { code: 'BAD_REQUEST', title: 'Bad Request', detail: 'The request is not valid HTTP.' },
  404: { code: 'NOT_FOUND', title: 'Not Found', detail: 'No resource exists at this path.' },
  405: {
    code: 'METHOD_NOT_ALLOWED',
    title: 'Method Not Allowed',
    detail: 'The method is not allowed for this path.',
  },
  408: {
    code: 'REQUEST_TIMEOUT',
    title: 'Request Timeout',
    detail: 'The request did not arrive in time. Send it again.',
  },
  411: {
    code: 'LENGTH_REQUIRED',
    title: 'Length Required',
    detail: 'The request needs a Content-Length header.',
  },
  412: {
    code: 'PRECONDITION_FAILED',
    title: 'Precondition Failed',
    detail: 'A precondition such as If-Match failed. Get the current ETag and retry.',
  },
  413: {
    code: 'BODY_TOO_LARGE',
    title: 'Content Too Large',
    detail: `The request body exceeds the limit of ${LIMITS.body} bytes.`,
  },
  414: {
    code: 'URL_TOO_LONG',
    title: 'URI Too Long',
    detail: `The request line exceeds the limit of ${LIMITS.line} bytes. Shorten the URL.`,
  },
  429: {
    code: 'RATE_LIMITED',
    title: 'Too Many Requests',
    detail: 'The client exceeded its rate limit. The request had no effect. Retry it later.',
  },
  431: {
    code: 'HEADERS_TOO_LARGE',
    title: 'Request Header Fields Too Large',
    detail: `The headers exceed the limit of ${LIMITS.line} bytes each or ${LIMITS.headers} bytes in total.`,
  },
  500: {
    code: 'INTERNAL_ERROR',
    title: 'Internal Server Error',
    detail: 'Internal error. Search the log for the ID in the X-Request-Id header.',
  },
  501: {
    code: 'NOT_IMPLEMENTED',
    title: 'Not Implemented',
    detail: 'The Transfer-Encoding is not supported.',
  },
  502: {
    code: 'BAD_GATEWAY',
    title: 'Bad Gateway',
    detail: 'No instance of the service is reachable. Retry the request.',
  },
  503: {
    code: 'SERVICE_UNAVAILABLE',
    title: 'Service Unavailable',
    detail: 'The service is temporarily unavailable. Retry the request.',
  },
  504: {
    code: 'GATEWAY_TIMEOUT',
    title: 'Gateway Timeout',
    detail: 'No instance of the service responded in time. Retry the request.',
  },
  505: {
    code: 'HTTP_VERSION_NOT_SUPPORTED',
    title: 'HTTP Version Not Supported',
    detail: 'The HTTP version is not supported. Use HTTP/1.1.',
  },
} as const satisfies Readonly<Record<number, ProblemText>>;

/** The statuses that nginx itself responds with. */
export const PROBLEM_STATUSES: readonly number[] = Object.keys(HTTP_PROBLEMS).map(Number);

/** The internal nginx location that renders problem documents. */
export const PROBLEM_PATH = '/.problem';

function map(name: string, value: (problem: ProblemText) => string): string {
  const lines = Object.entries(HTTP_PROBLEMS).map(
    ([status, problem]) => `    ${status} ${JSON.stringify(value(problem))};\n`,
  );
  return `  map $status $${name} {\n    default "";\n${lines.join('')}  }`;
}

/**
 * nginx `map` blocks that derive the problem document's fields and the log flag from the status.
 */
export const MAPS: string = [
  map('problem_title', ({ title }) => title),
  map('problem_detail', ({ detail }) => detail),
  map('problem_code', ({ code }) => code),
  '  map $status $problem_retry_after {\n    ~^(?:429|50[0234])$ 1;\n    default "";\n  }',
  '  map $status $trouble {\n    ~^5 1;\n    default 0;\n  }',
].join('\n');
