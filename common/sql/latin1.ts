/** Encodes text as UTF-8, and returns the bytes as a latin1 string (one character per byte). */
export const bytesOf = (text: string): string => Buffer.from(text).toString('latin1');

/** The reverse of {@link bytesOf}. */
export const textOf = (bytes: string): string => Buffer.from(bytes, 'latin1').toString();

const EXCERPT_LENGTH = 70;

/**
 * Returns the beginning of a statement on one line, for error messages.
 * @param bytes the statement as latin1, one character per byte
 */
export function excerpt(bytes: string): string {
  const text = Buffer.from(bytes.slice(0, 400), 'latin1')
    .toString()
    // A no-break space looks like a space, but MySQL does not read it as one.
    .replaceAll('\u00a0', '<no-break space>')
    .replaceAll(/\s+/g, ' ')
    .trim();
  return text.length > EXCERPT_LENGTH ? `${text.slice(0, EXCERPT_LENGTH)}…` : text;
}
