/** The first row has the headings. */
export type Table = readonly (readonly string[])[];

const line = (cells: readonly string[]): string =>
  `| ${cells.map((cell) => cell.replaceAll('|', String.raw`\|`)).join(' | ')} |\n`;

export const markdown = ([heads = [], ...rows]: Table): string =>
  [heads, heads.map(() => '---'), ...rows].map((cells) => line(cells)).join('');
