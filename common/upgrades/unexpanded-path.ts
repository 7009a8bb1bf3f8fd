/* Releases before 0.3.0 did not expand paths, and may have stored data in a directory named `~`. */

import { existsSync } from 'node:fs';
import { printable } from '../terminal/printable.ts';

interface TypedPath {
  readonly text: string;
  /** With `~` expanded and quotes removed. */
  readonly path: string;
  /** As those releases resolved the text. */
  readonly literal: string;
}

const reported = new Set<string>();

/**
 * Returns the expanded path, and warns once if the unexpanded one exists.
 * @param preferExisting return the unexpanded path if only that exists
 */
export function choosePath({ text, path, literal }: TypedPath, preferExisting: boolean): string {
  if (literal === path || !existsSync(literal)) return path;
  const used = preferExisting && !existsSync(path) ? literal : path;
  if (!reported.has(literal)) {
    const warning =
      `Warning: ${text} means ${path}, but ${literal} exists, probably created by an ` +
      `earlier release. Using ${used}. Stop holdfast and move its contents to ${path}.`;
    process.stderr.write(`${printable(warning)}\n`);
  }
  reported.add(literal);
  return used;
}
