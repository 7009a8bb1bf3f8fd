import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/** The encoding that a byte order mark names, and otherwise the declared one. It is never guessed. */
export const encodingOf = (bytes: Uint8Array, declared = 'utf-8'): string =>
  getBOMEncoding(bytes) ?? declared;

/**
 * Decodes a file or a request body, without its byte order mark.
 * @throws TypeError if the bytes are not text in {@link encodingOf} them
 */
export function decodeText(bytes: Uint8Array, declared?: string): string {
  const text = new TextDecoder(encodingOf(bytes, declared), { fatal: true }).decode(bytes);
  // UTF-16 without a byte order mark can be valid UTF-8.
  if (text.includes('\0')) throw new TypeError('The text contains a NUL character.');
  return text;
}
