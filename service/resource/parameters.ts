import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Context, Middleware } from 'koa';
import { type FieldError, invalid, notFound } from '../http/errors.ts';
import { Unreadable, readNumber } from './typed-text.ts';

/** The requested page of a list: from an offset, or after a cursor. */
export type PageRequest = { readonly limit: number } & (
  | { readonly start: number }
  | { readonly after: Cursor }
);

/** A keyset pagination cursor, which identifies the last row of the previous page. */
export interface Cursor {
  /** The stored value of the row's sort column. */
  readonly sortedBy: string | null;
  readonly id: number;
}

const DEFAULT_LIMIT = 10;
const MOST = 100;
const KNOWN = new Set(['start', 'limit', 'after']);

/**
 * Parses the query string of a list request.
 * @throws Problem 400 that names every invalid parameter
 */
export function readListQuery(querystring: string, cursors: Cursors): PageRequest {
  const parameters = new URLSearchParams(querystring);
  const errors: FieldError[] = [];
  const wrong = (field: string, detail: string): void => void errors.push({ field, detail });
  for (const name of new Set(parameters.keys())) {
    if (!KNOWN.has(name)) wrong(name, 'is not a known parameter. Use start, limit or after');
    else if (parameters.getAll(name).length > 1) wrong(name, 'must occur only once');
  }
  const integer = (name: string, fallback: number, min: number, max: number): number => {
    const given = parameters.get(name);
    const value = given === null ? fallback : readNumber(given);
    if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max)
      return value;
    wrong(
      name,
      value instanceof Unreadable ? value.detail : `must be an integer from ${min} to ${max}`,
    );
    return fallback;
  };
  const limit = integer('limit', DEFAULT_LIMIT, 1, MOST);
  const start = integer('start', 0, 0, Number.MAX_SAFE_INTEGER);
  const text = parameters.get('after');
  const after = text === null ? undefined : cursors.read(text);
  if (text !== null && after === undefined)
    wrong('after', 'must be a cursor from the Link header of this list');
  if (text !== null && parameters.has('start')) wrong('start', 'cannot be combined with after');
  if (errors.length > 0) throw invalid(400, errors);
  return after === undefined ? { limit, start } : { limit, after };
}

/**
 * Rejects any query parameter. Only list requests accept parameters.
 * @throws Problem 400 that names every parameter
 */
export const noParameters: Middleware = (ctx, next) => {
  const names = [...new Set(new URLSearchParams(ctx.querystring).keys())];
  const detail = 'is not allowed: this operation has no query parameters';
  if (names.length > 0)
    throw invalid(
      400,
      names.map((field) => ({ field, detail })),
    );
  return next();
};

/**
 * Parses the row ID in the URL path.
 * @throws Problem 404 if the ID is not a positive integer, since no row can have such an ID
 */
export function idOf(ctx: Context, name: string): number {
  const text = String(ctx.params['id']);
  const id = /^[1-9]\d{0,15}$/.test(text) ? Number(text) : NaN;
  if (!Number.isSafeInteger(id)) throw notFound(`${name} ${text}`);
  return id;
}

const SIGNATURE_BYTES = 12;
const PLACE = /^([^|]+)?\|([1-9]\d{0,15})$/;

/**
 * Encodes and decodes cursors for URLs. Cursors are signed, so that clients cannot construct them
 * and come to depend on their format.
 */
export class Cursors {
  readonly #key: string;

  /** @param secret the signing key, which must be the same in all service processes */
  constructor(secret: string) {
    this.#key = `cursor:${secret}`;
  }

  write({ sortedBy, id }: Cursor): string {
    const place = Buffer.from(`${sortedBy ?? ''}|${id}`, 'latin1');
    return Buffer.concat([this.#sign(place), place]).toString('base64url');
  }

  /**
   * Decodes a cursor from a URL.
   * @returns undefined if the cursor is malformed or has an invalid signature
   */
  read(text: string): Cursor | undefined {
    const bytes = Buffer.from(text, 'base64url');
    // Base64 decoding is lenient, so check that the text is the canonical encoding.
    if (bytes.length <= SIGNATURE_BYTES || bytes.toString('base64url') !== text) return undefined;
    const place = bytes.subarray(SIGNATURE_BYTES);
    if (!timingSafeEqual(bytes.subarray(0, SIGNATURE_BYTES), this.#sign(place))) return undefined;
    const match = PLACE.exec(place.toString('latin1'));
    return match === null ? undefined : { sortedBy: match[1] ?? null, id: Number(match[2]) };
  }

  #sign(place: Buffer): Buffer {
    return createHmac('sha256', this.#key).update(place).digest().subarray(0, SIGNATURE_BYTES);
  }
}
