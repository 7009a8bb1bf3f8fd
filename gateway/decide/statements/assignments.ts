const CONSTANTS = new Set(['null', 'default', 'true', 'false']);
/** These can give each row another value. */
const VOLATILE = new Set([
  'rand',
  'random_bytes',
  'uuid',
  'uuid_short',
  'sysdate',
  'last_insert_id',
  ':=',
]);
const AFTER_ASSIGNMENTS = new Set(['where', 'order', 'limit', ';']);

type Found = Readonly<Record<'updated' | 'assigned' | 'recomputed', Set<string>>>;

/**
 * Reads the SET clause of one UPDATE. A column is recomputed if repeating the statement could change
 * it again, as in `n = n + 1`.
 */
export class Assignments {
  readonly #found: Found;
  readonly #references: readonly (readonly string[])[];
  readonly #isJoin: boolean;
  readonly #assigned = new Set<string>();
  /** For each name in a value, the columns that get such a value. */
  readonly #readers = new Map<string, string[]>();
  /** The tables or aliases before the assigned columns. Empty for a column without one. */
  readonly #qualifiers = new Set<string>();
  #qualifier = '';
  #column = '';
  #place: 'column' | 'value' | 'end' = 'column';
  #depth = 0;

  /**
   * @param references the names in each of the statement's table references, including its alias
   * @param isJoin a join may match an updated row with other rows than before
   */
  constructor(found: Found, references: readonly (readonly string[])[], isJoin: boolean) {
    this.#found = found;
    this.#references = references;
    this.#isJoin = isJoin;
  }

  /** Takes the tokens after SET, like `TargetFinder.add`. */
  add(text: string, name: string | undefined): void {
    if (this.#place === 'end') return;
    if (text === '(') this.#depth += 1;
    else if (text === ')') this.#depth -= 1;
    else if (this.#depth <= 0 && AFTER_ASSIGNMENTS.has(text)) this.#place = 'end';
    else if (this.#depth <= 0 && text === ',') this.#place = 'column';
    else if (this.#place === 'value') this.#addToValue(text, name);
    else if (text === '=' || text === ':=') this.#beginValue();
    else if (text === '.') this.#qualifier = this.#column;
    else this.#column = name ?? '?';
  }

  #beginValue(): void {
    this.#place = 'value';
    this.#assigned.add(this.#column);
    this.#found.assigned.add(this.#column);
    if (!this.#qualifiers.has(this.#qualifier)) this.#addTable(this.#qualifier);
    this.#qualifier = '';
    // Two aliases can give the rows of one table different constants.
    const isAmbiguous = this.#isJoin && this.#qualifiers.size > 1;
    for (const column of isAmbiguous ? this.#assigned : (this.#readers.get(this.#column) ?? []))
      this.#found.recomputed.add(column);
  }

  #addTable(qualifier: string): void {
    this.#qualifiers.add(qualifier);
    const named = this.#references.filter((names) => names.includes(qualifier));
    for (const name of (named.length > 0 ? named : this.#references).flat())
      this.#found.updated.add(name);
  }

  #addToValue(text: string, name: string | undefined): void {
    if (VOLATILE.has(text)) this.#found.recomputed.add(this.#column);
    if (name === undefined || CONSTANTS.has(text)) return;
    if (this.#isJoin || this.#assigned.has(name)) this.#found.recomputed.add(this.#column);
    const readers = this.#readers.get(name) ?? [];
    if (readers.at(-1) !== this.#column) readers.push(this.#column);
    this.#readers.set(name, readers);
  }
}
