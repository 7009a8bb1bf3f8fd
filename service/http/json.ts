import { decodeText, encodingOf } from '../../common/values/decode-text.ts';
import { Problem, invalid, pointerTo } from './errors.ts';

/**
 * Decodes a JSON body by its byte order mark or its declared encoding.
 * @throws Problem 400 for bytes that are invalid in the encoding
 */
export function decode(bytes: Buffer, declared: string): string {
  try {
    return decodeText(bytes, declared);
  } catch (cause) {
    const detail =
      `The body is not valid ${encodingOf(bytes, declared).toUpperCase()} text. Encode it as UTF-8, or declare` +
      ' its charset in Content-Type, such as windows-1252 or utf-16le';
    throw new Problem(400, { code: 'INVALID_ENCODING', detail }, { cause });
  }
}

/** @throws Problem 400 that names the syntax error and its position */
export function parseJson(text: string): unknown {
  if (text.trim() === '')
    throw new Problem(400, { code: 'INVALID_JSON', detail: 'The body is empty. Send JSON' });
  try {
    return JSON.parse(text);
  } catch (cause) {
    const detail = `The body is not valid JSON: ${describe(text, (cause as Error).message)}`;
    throw new Problem(400, { code: 'INVALID_JSON', detail }, { cause });
  }
}

const POSITION = /^(.*?)(?: in JSON)? at position (\d+)/;

function describe(text: string, message: string): string {
  const [, known, given] = POSITION.exec(message) ?? [];
  const position = given === undefined ? firstInvalid(text) : Number(given);
  const before = text.slice(0, position);
  const [character] = text.slice(position, position + 2);
  const lines = before.split('\n');
  const where = `line ${lines.length}, column ${(lines.at(-1)?.length ?? 0) + 1}`;
  const at = `at position ${position} (${where})`;
  if (character === undefined) return `unexpected end of input ${at}`;
  if ('}]'.includes(character) && before.trimEnd().endsWith(','))
    return `trailing comma before "${character}" ${at}`;
  return `${known ?? `unexpected character ${JSON.stringify(character)}`} ${at}`;
}

/** V8 reports no position for an unexpected token, so this bisects for the shortest bad prefix. */
function firstInvalid(text: string): number {
  let valid = 0;
  let bad = text.length + 1;
  while (bad - valid > 1) {
    const middle = Math.floor((valid + bad) / 2);
    if (hasUnexpectedToken(text.slice(0, middle))) bad = middle;
    else valid = middle;
  }
  return valid;
}

function hasUnexpectedToken(prefix: string): boolean {
  try {
    JSON.parse(prefix);
    return false;
  } catch (error) {
    return (error as Error).message.endsWith('is not valid JSON');
  }
}

const TOKENS = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g;

/**
 * Rejects a body with a duplicate top-level field, of which `JSON.parse` would silently keep the
 * last.
 * @param text valid JSON
 * @throws Problem 422 that names the field
 */
export function refuseDuplicateFields(text: string): void {
  const names = new Set<string>();
  let depth = 0;
  for (const [token, string, colon] of text.matchAll(TOKENS)) {
    if (string === undefined) depth += token === '{' ? 1 : -1;
    // Stop at the end of the first object. The validator refuses an array of objects.
    if (string === undefined && depth === 0) return;
    if (string === undefined || colon === undefined || depth > 1) continue;
    const field = JSON.parse(string) as string;
    if (names.has(field))
      throw invalid(422, [{ field, pointer: pointerTo(field), detail: 'must occur only once' }]);
    names.add(field);
  }
}
