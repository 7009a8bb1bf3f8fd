/** Keywords that can follow the table name in an INSERT without a column list. */
const ROW_SOURCES = new Set(['values', 'select', 'table', 'with', 'set', 'partition']);

type Position = 'table' | 'list' | 'columns' | 'source' | 'row' | 'value' | 'default' | 'done';

/** Reads an INSERT from its second token up to its first value. */
export class InsertHead {
  /** The first token of the column list. Empty for `INSERT … SET`. */
  firstColumn: string | undefined;
  beginsWithDefault = false;
  #position: Position = 'table';

  /** Whether the last token was the `(` after the table name, which is not a function call. */
  get isAfterTable(): boolean {
    return this.#position === 'list';
  }

  add(token: string): void {
    if (this.#position !== 'done') this.#position = this.#after(token) ?? 'done';
  }

  #after(token: string): Position | undefined {
    switch (this.#position) {
      case 'table':
        if (token === 'set') this.firstColumn = '';
        if (token === '(') return 'list';
        if (token === 'values') return 'row';
        // Stop parsing at VALUE too: it is not a reserved word, so it could be either the keyword
        // or the table name.
        return ROW_SOURCES.has(token) || token === 'value' ? undefined : 'table';
      case 'list':
        if (ROW_SOURCES.has(token) || token === '(' || token === ')') return undefined;
        this.firstColumn = token;
        return 'columns';
      case 'columns':
        return token === ')' ? 'source' : 'columns';
      case 'source':
        return token === 'values' || token === 'value' ? 'row' : undefined;
      case 'row':
        return token === '(' ? 'value' : undefined;
      case 'value':
        return token === 'null' || token === 'default' ? 'default' : undefined;
      case 'default':
        this.beginsWithDefault = token === ',' || token === ')';
        break;
      case 'done':
    }
    return undefined;
  }
}
