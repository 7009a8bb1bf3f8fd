/** The first row has the headings. */
export type Table = readonly (readonly string[])[];

export const markdown = ([heads = [], ...rows]: Table): string =>
  [heads, heads.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |\n`).join('');
