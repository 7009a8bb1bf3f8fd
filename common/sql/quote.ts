/** Quotes an identifier with backticks. */
export const quoted = (name: string): string => `\`${name.replaceAll('`', '``')}\``;

/** Formats a quoted name of the form `database`.`table`. */
export const qualified = (database: string, name: string): string =>
  `${quoted(database)}.${quoted(name)}`;

/** A string literal that means the same in every `sql_mode`. */
export const literal = (text: string): string => `_utf8mb4 x'${Buffer.from(text).toString('hex')}'`;

/** Formats a parenthesized list of string literals for `IN`. */
export const literals = (texts: readonly string[]): string =>
  `(${texts.length === 0 ? 'NULL' : texts.map(literal).join(', ')})`;
