import { getBorderCharacters, table } from 'table';
import { printable } from './printable.ts';

const LAYOUT = {
  border: getBorderCharacters('void'),
  columnDefault: { paddingLeft: 0, paddingRight: 2 },
  drawHorizontalLine: () => false,
};

/**
 * Aligns cells in columns, and escapes their control characters.
 * @param rows at least one, all of the same length
 * @returns one line for each row
 */
export const inColumns = (rows: readonly (readonly string[])[]): string[] =>
  table(
    rows.map((row) => row.map(printable)),
    LAYOUT,
  )
    .split('\n', rows.length)
    .map((line) => line.trimEnd());
