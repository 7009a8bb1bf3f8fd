/** How much of a statement is shown. */
export const SHOWN_CHARACTERS = 1000;

/** Words near which a value may be a password, a hash of one, or a key. */
const SENSITIVE =
  /identified|passw|passphrase|\bpass\b|authentication_string|pwd|secret|token|crypt|api_?key|(?:sha[12]?|md5)\s*\(/i;
/** The start of a string, a number or a hexadecimal literal, or of a value as in `'password=x'`. */
const VALUE = /['"]|\b\d|(?<==)\S/;

/**
 * Returns the beginning of a statement, without the values that may be secret: it ends at the first
 * value after a word such as `IDENTIFIED` or `password`. If no value follows that word, as in
 * `'…' AS password`, it ends at its very first value. The text is searched and not parsed, so
 * this holds in any `sql_mode`, in a statement with a syntax error, and inside `PREPARE … FROM '…'`.
 */
export function redacted(sql: string): string {
  const text = sql.slice(0, SHOWN_CHARACTERS).toWellFormed();
  const word = text.search(SENSITIVE);
  const value = word < 0 ? -1 : text.slice(word).search(VALUE);
  if (value >= 0) return `${text.slice(0, word + value)}<redacted>`;
  const first = word < 0 ? -1 : text.search(VALUE);
  if (first >= 0) return `${text.slice(0, first)}<redacted>`;
  return sql.length > SHOWN_CHARACTERS ? `${text}…` : text;
}
