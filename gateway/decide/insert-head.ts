/** One of these follows the table, unless a column list does. */
const ROW_SOURCES = new Set(['values', 'select', 'table', 'with', 'set', 'partition']);

type Position = 'table' | 'list' | 'columns' | 'source' | 'row' | 'value' | 'default' | 'done';

/** Reads an INSERT from its second token up to its first value. */
export class InsertHead {
  /** The token that begins its column list. Empty for `INSERT … SET`. */
  firstColumn: string | undefined;
  beginsWithDefault = false;
  #position: Position = 'table';

  /** The last token was the parenthesis after the table's name, which is therefore no function. */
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
        // VALUE is not reserved, so it may be the table.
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
