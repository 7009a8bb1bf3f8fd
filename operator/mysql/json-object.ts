/** Builds a JSON_OBJECT() call from a map of keys to SQL expressions. */
export const jsonObject = (values: Readonly<Record<string, string>>): string =>
  `JSON_OBJECT(${Object.entries(values)
    .map(([name, sql]) => `'${name}', ${sql}`)
    .join(', ')})`;
