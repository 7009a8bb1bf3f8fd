export const WRITE_VERBS = new Set(['insert', 'replace', 'update', 'delete', 'load']);
export const CHANGE_VERBS = new Set(['replace', 'update', 'delete']);
/** As in `FOR UPDATE`, `ON DELETE` and `AFTER INSERT`. */
const BEFORE_OTHER_MEANING = new Set(['for', 'on', 'before', 'after']);
const AFTER_TABLES = new Set(['set', 'where', 'select', 'values']);

/** The names among which are the tables, and their schemas, that SQL writes. */
export interface Targets {
  readonly written: ReadonlySet<string>;
  /** Those in which it may update or delete rows. */
  readonly changed: ReadonlySet<string>;
  /** Those in which it may update rows. MySQL can log a REPLACE as an update. */
  readonly updated: ReadonlySet<string>;
}

/** Collects the names between the keyword of each write and its values or conditions. */
export class TargetFinder implements Targets {
  readonly written = new Set<string>();
  readonly changed = new Set<string>();
  readonly updated = new Set<string>();
  /** The keyword of the last write, the names since then, and the parentheses that it has open. */
  #verb = '';
  #names: string[] = [];
  #depth = 0;
  #isOpen = false;
  #previous = '';
  #beforePrevious = '';

  /**
   * @param text the next token, as encoded by `textOf`, or `;` after a statement
   * @param name its value, if it may be a name
   */
  add(text: string, name?: string): void {
    if (WRITE_VERBS.has(this.#previous)) this.#begin(text);
    this.#beforePrevious = this.#previous;
    this.#previous = text;
    if (!this.#isOpen) return;
    if (text === '(') this.#depth += 1;
    else if (text === ')') this.#depth -= 1;
    else if (text === ';' || (this.#depth <= 0 && AFTER_TABLES.has(text))) this.#isOpen = false;
    else if (name !== undefined) this.#addName(name);
  }

  #begin(next: string): void {
    const verb = this.#previous;
    const isFunction = next === '(' && verb !== 'update';
    if (isFunction || BEFORE_OTHER_MEANING.has(this.#beforePrevious)) return;
    if (this.#beforePrevious === 'key')
      for (const name of this.#names) this.#addChange(name, 'update');
    else [this.#verb, this.#names, this.#depth, this.#isOpen] = [verb, [], 0, true];
  }

  #addName(name: string): void {
    this.#names.push(name);
    this.written.add(name);
    if (CHANGE_VERBS.has(this.#verb)) this.#addChange(name, this.#verb);
  }

  #addChange(name: string, verb: string): void {
    this.changed.add(name);
    if (verb !== 'delete') this.updated.add(name);
  }
}
