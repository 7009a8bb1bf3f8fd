import { isUtf8 } from 'node:buffer';
import type { Context } from 'koa';
import bodyParser from 'koa-bodyparser';
import { LIMITS } from '../../common/servers/nginx/limits.ts';
import { Problem } from './errors.ts';
import { decode, parseJson, refuseDuplicateFields } from './json.ts';

/**
 * The body parser's options, plus `onProtoPoisoning`, which the parser's typings lack. The value
 * `ignore` is safe, because the validator refuses `__proto__` as an unknown field.
 */
const OPTIONS: NonNullable<Parameters<typeof bodyParser>[0]> & { onProtoPoisoning: 'ignore' } = {
  enableTypes: ['json'],
  // Parse every body as JSON, because checkContentType() has already accepted the content type.
  detectJSON: () => true,
  jsonLimit: `${LIMITS.body}b`,
  // Parse any JSON value, such as `7`, so that a non-object gets the validator's 422 instead of a
  // 400.
  strict: false,
  onProtoPoisoning: 'ignore',
  onerror: (error) => {
    // Ignore syntax errors here: the body may be in another encoding, so readJson() decodes it
    // again.
    if (!(error instanceof SyntaxError)) throw toProblem(error);
  },
};
const parse = bodyParser(OPTIONS);

/**
 * Reads a JSON body in UTF-8, in UTF-16 with a byte order mark, or in a declared encoding.
 * @throws Problem 400 for invalid JSON, 413 over the size limit, 415 for an unsupported content
 *   type or a cross-origin request, 422 for a field that occurs twice
 */
export async function readJson(ctx: Context): Promise<unknown> {
  const encoding = checkContentType(ctx);
  if (Number(ctx.get('content-length')) > LIMITS.body) throw tooLarge();
  const chunks: Buffer[] = [];
  ctx.req.on('data', (chunk: Buffer) => chunks.push(chunk));
  await parse(ctx, () => Promise.resolve());
  const { rawBody, body } = ctx.request;
  const bytes = Buffer.concat(chunks);
  // The parser reads UTF-8, and replaces invalid bytes. Valid UTF-8 overrides the declared charset,
  // because HTTP libraries add a default charset to whatever they send.
  const isParsed = typeof rawBody === 'string' && rawBody !== '' && isUtf8(bytes);
  const text = isParsed ? rawBody : decode(bytes, encoding);
  const value = isParsed ? body : parseJson(text);
  refuseDuplicateFields(text);
  return value;
}

/**
 * The accepted JSON media types. Patch types are excluded, because reading a patch as a whole
 * resource would erase fields.
 */
const JSON_TYPE = /^(?:(?:application|text)\/json|application\/(?!.*patch)[\w.-]+\+json)$/;
/**
 * The content types that curl and fetch() send by default. They are refused from other origins,
 * because browsers send them without a CORS preflight.
 */
const DEFAULT_TYPES = new Set(['', 'text/plain', 'application/x-www-form-urlencoded']);
/** The accepted values of `charset`, by encoding. */
const CHARSETS = Object.entries({
  'utf-8': /^(?:utf-?8|(?:us-)?ascii)$/,
  'utf-16le': /^utf-?16(?:le)?$/,
  'utf-16be': /^utf-?16be$/,
  'windows-1252': /^(?:iso-8859-1|latin-?1|windows-1252|cp1252)$/,
});

/** @returns the declared encoding */
function checkContentType(ctx: Context): string {
  const header = ctx.get('content-type').toLowerCase();
  const type = header.split(';', 1)[0]?.trim() ?? '';
  const charset = /;\s*charset\s*=\s*["']?([^\s;"']*)/.exec(header)?.[1] ?? 'utf-8';
  const [encoding] = CHARSETS.find(([, names]) => names.test(charset)) ?? [];
  if (!JSON_TYPE.test(type)) {
    if (!DEFAULT_TYPES.has(type)) throw unsupported('Content-Type must be application/json');
    if (isCrossOrigin(ctx)) throw crossOrigin();
  }
  if (encoding === undefined)
    throw unsupported('The charset in Content-Type is not supported. Send UTF-8');
  if (!['', 'identity'].includes(ctx.get('content-encoding').toLowerCase())) {
    const detail = 'Content-Encoding is not supported. Send the body uncompressed';
    throw new Problem(415, { detail, headers: { 'accept-encoding': 'identity' } });
  }
  return encoding;
}

/**
 * Whether a browser sent the request from another origin, according to `Sec-Fetch-Site` or
 * `Origin`, which scripts cannot forge.
 */
function isCrossOrigin(ctx: Context): boolean {
  const site = ctx.get('sec-fetch-site');
  if (site !== '') return site !== 'same-origin' && site !== 'none';
  const origin = ctx.get('origin');
  return origin !== '' && URL.parse(origin)?.host !== ctx.get('host').toLowerCase();
}

const ACCEPT = { accept: 'application/json' };

const unsupported = (detail: string): Problem => new Problem(415, { detail, headers: ACCEPT });

const crossOrigin = (): Problem =>
  new Problem(415, {
    code: 'CROSS_ORIGIN_REQUEST',
    detail: 'A browser request from another origin must have Content-Type: application/json',
    headers: ACCEPT,
  });

/** The 413 response. It closes the connection, because the rest of the body is not read. */
const tooLarge = (): Problem =>
  new Problem(413, {
    detail: `The request body exceeds the limit of ${LIMITS.body} bytes`,
    headers: { connection: 'close' },
  });

function toProblem(error: Error & { readonly status?: number }): Error {
  if (error.status === 413) return tooLarge();
  if (error.status === undefined || error.status >= 500) return error;
  const detail = 'The request body is incomplete. Send the request again';
  return new Problem(400, { detail }, { cause: error });
}
