const QUOTE = 0x27;
const BACKSLASH = 0x5c;

/**
 * Escapes a value as an SQL string literal. Avoids `replaceAll`, which allocates for each match.
 * @param bytes a latin1 string, one character per byte
 */
export function escaped(bytes: string): string {
  if (!bytes.includes("'") && !bytes.includes('\\')) return `'${bytes}'`;
  const result = Buffer.allocUnsafe(2 * bytes.length);
  let length = 0;
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = bytes.charCodeAt(at);
    if (byte === QUOTE || byte === BACKSLASH) result[length++] = BACKSLASH;
    result[length++] = byte;
  }
  return `'${result.toString('latin1', 0, length)}'`;
}
