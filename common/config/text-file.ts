import { readFileSync, statSync } from 'node:fs';
import { decodeText } from '../values/decode-text.ts';

/** The maximum size of a configuration file. */
const MAX_BYTES = 1_048_576;

/**
 * Reads a configuration file: UTF-8, or UTF-16 with a byte order mark, with any line ending.
 * @throws Error with the reason
 */
export function readTextFile(path: string): string {
  if (statSync(path).size > MAX_BYTES) throw new Error('it is larger than 1 MiB');
  const bytes = readFileSync(path);
  try {
    return decodeText(bytes).replaceAll(/\r\n?/g, '\n');
  } catch (cause) {
    throw new Error('it is not UTF-8 text. Save it as UTF-8', { cause });
  }
}
