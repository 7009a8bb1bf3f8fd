import { readFileSync, statSync } from 'node:fs';

/** The maximum size of a configuration file. */
const MAX_BYTES = 1_048_576;

/** Detects UTF-16 by its byte order mark, or by the zero byte of a leading ASCII character. */
function encodingOf([first, second]: Buffer): string {
  if ((first === 0xff && second === 0xfe) || second === 0) return 'utf-16le';
  return (first === 0xfe && second === 0xff) || first === 0 ? 'utf-16be' : 'utf-8';
}

function decode(bytes: Buffer): string {
  try {
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
  } catch {
    return new TextDecoder('windows-1252').decode(bytes);
  }
}

/**
 * Reads a configuration file as editors save it: UTF-8 or UTF-16, with or without a byte order
 * mark, or Windows-1252, with any line ending.
 * @throws Error with the reason
 */
export function readTextFile(path: string): string {
  if (statSync(path).size > MAX_BYTES) throw new Error('it is larger than 1 MiB');
  return decode(readFileSync(path)).replaceAll(/\r\n?/g, '\n');
}
