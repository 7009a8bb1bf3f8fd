import type { AuthMode } from '../../common/config/sections/api.ts';
import { PROBLEM_TYPE } from '../http/errors.ts';
import { PROBLEM_KINDS, type ProblemKind } from '../http/problem-codes.ts';
import { type Resource, titleOf } from './resource.ts';

type Json = Readonly<Record<string, unknown>>;

const ref = (name: string): Json => ({ $ref: `#/components/schemas/${name}` });
const header = (description: string, schema: Json = { type: 'string' }): Json => ({
  description,
  schema,
});
const json = (schema: Json): Json => ({ 'application/json': { schema } });

const RETRY_AFTER = {
  'Retry-After': header('Seconds to wait before a retry.', { type: 'integer' }),
};

const PROBLEM_HEADERS: Readonly<Record<number, Json>> = {
  401: { 'WWW-Authenticate': header('The Bearer challenge (RFC 6750).') },
  405: { Allow: header('The allowed methods.') },
  429: RETRY_AFTER,
  503: RETRY_AFTER,
};

const describeCodes = (kinds: readonly ProblemKind[]): string =>
  kinds.map(({ code, status, meaning }) => `- \`${code}\` (${status}): ${meaning}`).join('\n');

const describeStatus = (status: number): string =>
  describeCodes(PROBLEM_KINDS.filter((kind) => kind.status === status));

const OTHERWISE = 'Any other error. See `code` in the Problem schema.';

const problem = (description = OTHERWISE, headers: Json = {}): Json => ({
  description,
  headers,
  content: { [PROBLEM_TYPE]: { schema: ref('Problem') } },
});

const problems = (...statuses: readonly number[]): Json => ({
  ...Object.fromEntries(
    statuses.map((status) => [status, problem(describeStatus(status), PROBLEM_HEADERS[status])]),
  ),
  default: problem(),
});

const inHeader = (name: string, description: string, schema: Json = { type: 'string' }): Json => ({
  name,
  in: 'header',
  description,
  schema,
});
const inQuery = (name: string, description: string, schema: Json): Json => ({
  name,
  in: 'query',
  description,
  schema,
});

const IDEMPOTENCY_KEY = inHeader(
  'Idempotency-Key',
  'For 24 hours, a retry with the same key and body returns the first response and writes nothing. The key may be quoted.',
  { type: 'string', minLength: 1, maxLength: 255, pattern: '^[\\x20-\\x7E]+$' },
);
const IF_MATCH = inHeader('If-Match', 'Write only if the current ETag is one of these.');
const IF_NONE_MATCH = inHeader(
  'If-None-Match',
  'Respond with 304 if the current ETag is one of these.',
);

const body = (schema: string): Json => ({ required: true, content: json(ref(schema)) });

const LIST_PARAMETERS = [
  inQuery('start', 'Offset of the first item. Cannot be combined with after.', {
    type: 'integer',
    minimum: 0,
    maximum: Number.MAX_SAFE_INTEGER,
    default: 0,
  }),
  inQuery('limit', 'Maximum number of items.', {
    type: 'integer',
    minimum: 1,
    maximum: 100,
    default: 10,
  }),
  inQuery('after', 'Cursor from a Link header (keyset pagination).', {
    type: 'string',
  }),
  IF_NONE_MATCH,
];

const FRESHNESS = {
  'X-Freshness': header('Present when the response may be stale; names the reason.', {
    type: 'string',
    enum: ['edge-cache', 'edge-stale', 'no-primary'],
  }),
};
const LINK = { Link: header('The next page, `rel="next"`; absent on the last one.') };
const SAME = { 304: { description: 'Not modified.' } };

const ETAG = header('Entity tag of the representation.');
const jsonResponse = (description: string, schema: Json, headers: Json = {}): Json => ({
  description,
  content: json(schema),
  headers: { ETag: ETAG, ...headers },
});

/** The operations on a resource's collection: list and create. */
function listOf({ name, plural, sortedBy }: Resource): Json {
  const title = titleOf(name);
  const page = { type: 'array', items: ref(title), maxItems: 100 };
  return {
    get: {
      operationId: `list${titleOf(plural)}`,
      summary: `List ${plural}, ordered by ${sortedBy} (nulls first), then by id.`,
      parameters: LIST_PARAMETERS,
      responses: {
        200: jsonResponse('One page of the list.', page, { ...FRESHNESS, ...LINK }),
        ...SAME,
        ...problems(400, 405, 503),
      },
    },
    post: {
      operationId: `create${title}`,
      summary: `Create one ${name}.`,
      parameters: [IDEMPOTENCY_KEY],
      requestBody: body(`New${title}`),
      responses: {
        201: jsonResponse(`The created ${name}.`, ref(title), {
          Location: header(`Path of the created ${name}.`),
        }),
        ...problems(400, 405, 409, 413, 415, 422, 503),
      },
    },
  };
}

const ID = { name: 'id', in: 'path', required: true, schema: { type: 'integer', minimum: 1 } };

/** The operations on a single item: get, replace and delete. */
function oneOf({ name }: Resource): Json {
  const title = titleOf(name);
  return {
    parameters: [ID],
    get: {
      operationId: `get${title}`,
      summary: `Get one ${name}.`,
      parameters: [IF_NONE_MATCH],
      responses: {
        200: jsonResponse(`The ${name}.`, ref(title), FRESHNESS),
        ...SAME,
        ...problems(400, 404, 405, 503),
      },
    },
    put: {
      operationId: `replace${title}`,
      summary: `Replace one ${name}. Omitted fields become null.`,
      parameters: [IDEMPOTENCY_KEY, IF_MATCH],
      requestBody: body(`Replaced${title}`),
      responses: {
        200: jsonResponse(`The updated ${name}.`, ref(title)),
        ...problems(400, 404, 405, 409, 412, 413, 415, 422, 503),
      },
    },
    delete: {
      operationId: `delete${title}`,
      summary: `Delete one ${name}.`,
      parameters: [IDEMPOTENCY_KEY, IF_MATCH],
      responses: {
        204: { description: 'Deleted.' },
        ...problems(400, 404, 405, 409, 412, 422, 503),
      },
    },
  };
}

const probeContent = (status: string): Json =>
  json({
    type: 'object',
    required: ['status'],
    properties: { status: { type: 'string', enum: [status] } },
  });

const ALIVE = {
  operationId: 'isAlive',
  summary: 'Liveness probe.',
  responses: {
    200: { description: 'The process is alive.', content: probeContent('alive') },
    ...problems(405),
  },
};
const READY = {
  operationId: 'isReady',
  summary: 'Readiness probe. Succeeds without a primary too, because reads continue.',
  responses: {
    200: { description: 'The process accepts traffic.', content: probeContent('ready') },
    ...problems(405, 503),
  },
};
const STARTED = {
  operationId: 'isStarted',
  summary: 'Startup probe. Succeeds once the process has read from the database.',
  responses: {
    200: { description: 'The process has started.', content: probeContent('started') },
    ...problems(405, 503),
  },
};
const DESCRIPTION = {
  operationId: 'describe',
  summary: 'Get this OpenAPI document.',
  responses: {
    200: { description: 'OpenAPI 3.1.', content: json({ type: 'object' }) },
    ...problems(405),
  },
};

const PROBLEM_SCHEMA = {
  title: 'Problem details (RFC 9457)',
  type: 'object',
  required: ['type', 'title', 'status', 'code', 'detail'],
  properties: {
    type: { type: 'string' },
    title: { type: 'string' },
    status: { type: 'integer' },
    code: {
      type: 'string',
      enum: PROBLEM_KINDS.map(({ code }) => code),
      description: `Stable error code.\n\n${describeCodes(PROBLEM_KINDS)}`,
    },
    detail: { type: 'string' },
    errors: {
      type: 'array',
      description: 'The invalid fields or parameters, at most 20.',
      items: {
        type: 'object',
        required: ['field', 'detail'],
        properties: {
          field: { type: 'string' },
          pointer: { type: 'string' },
          detail: { type: 'string' },
        },
      },
    },
  },
};

const AUTHENTICATION: Readonly<Record<AuthMode, string>> = {
  none: 'This installation requires no authentication.',
  writes: 'Writes need a bearer token.',
  all: 'All requests except probes need a bearer token.',
};

const SECURITY_SCHEMES = { bearer: { type: 'http', scheme: 'bearer' } };

/** Adds the 429 response to a path's operations, and bearer authentication where it is required. */
function guarded(path: Json, auth: AuthMode): Json {
  const guard = (method: string, operation: Json): Json => {
    const needsToken = auth === 'all' || (auth === 'writes' && method !== 'get');
    const refusals = needsToken ? problems(401, 429) : problems(429);
    return {
      ...operation,
      ...(needsToken && { security: [{ bearer: [] }] }),
      responses: { ...(operation['responses'] as Json), ...refusals },
    };
  };
  return Object.fromEntries(
    Object.entries(path).map(([key, value]) => [
      key,
      key === 'parameters' ? value : guard(key, value as Json),
    ]),
  );
}

/** Builds the OpenAPI document from the resource definitions. */
export const openApiDocument = (resources: readonly Resource[], auth: AuthMode = 'none'): Json => ({
  openapi: '3.1.0',
  info: {
    title: 'holdfast',
    version: '1.0.0',
    description: `The reference REST API of holdfast, high availability for MySQL. ${AUTHENTICATION[auth]}`,
    license: { name: 'MIT', identifier: 'MIT' },
  },
  paths: {
    ...Object.fromEntries(
      resources.flatMap((resource) => [
        [resource.path, guarded(listOf(resource), auth)],
        [`${resource.path}/{id}`, guarded(oneOf(resource), auth)],
      ]),
    ),
    '/api/openapi.json': guarded({ get: DESCRIPTION }, auth),
    '/healthz': { get: ALIVE },
    '/readyz': { get: READY },
    '/startupz': { get: STARTED },
  },
  components: {
    ...(auth !== 'none' && { securitySchemes: SECURITY_SCHEMES }),
    schemas: {
      ...(Object.assign({}, ...resources.map(({ schemas }) => schemas)) as Json),
      Problem: PROBLEM_SCHEMA,
    },
  },
});
