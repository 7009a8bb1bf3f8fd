import { Assignments } from './assignments.ts';

export const WRITE_VERBS = new Set(['insert', 'replace', 'update', 'delete', 'load']);
export const CHANGE_VERBS = new Set(['replace', 'update', 'delete']);
/** As in `FOR UPDATE`, `ON DELETE` and `AFTER INSERT`. */
const BEFORE_OTHER_MEANING = new Set(['for', 'on', 'before', 'after']);
const AFTER_TABLES = new Set(['set', 'where', 'select', 'values']);
const JOINS = new Set([',', 'join', 'straight_join']);

/** The names among which are the tables, and their schemas, that SQL writes. */
export interface Targets {
  readonly written: ReadonlySet<string>;
  /** Those in which it may update or delete rows. */
  readonly changed: ReadonlySet<string>;
  /** Those in which an UPDATE statement may assign a column. */
  readonly updated: ReadonlySet<string>;
  /** Those of a REPLACE or an ON DUPLICATE KEY UPDATE that may have several rows. */
  readonly upserted: ReadonlySet<string>;
  /** Not tables, but the columns that an UPDATE assigns. */
  readonly assigned: ReadonlySet<string>;
  /** Those of the columns that it recomputes: see {@link Assignments}. */
  readonly recomputed: ReadonlySet<string>;
}

export const noTargets = (): Record<keyof Targets, Set<string>> => ({
  written: new Set(),
  changed: new Set(),
  updated: new Set(),
  upserted: new Set(),
  assigned: new Set(),
  recomputed: new Set(),
});

/** Collects the names between the keyword of each write and its values or conditions. */
export class TargetFinder {
  readonly found = noTargets();
  /** The keyword of the last write, the names since then, and the parentheses that it has open. */
  #verb = '';
  #names: string[] = [];
  #depth = 0;
  /** The same names by table reference, without those in the conditions of joins. */
  #references: string[][] = [];
  #isInCondition = false;
  #isOpen = false;
  #isJoin = false;
  #hasSeveralRows = false;
  #assignments: Assignments | undefined;
  #previous = '';
  #beforePrevious = '';

  /**
   * @param text the next token, as encoded by `textOf`, or `;` after a statement
   * @param name its value, if it may be a name
   */
  add(text: string, name?: string): void {
    if (WRITE_VERBS.has(this.#previous)) this.#begin(text);
    if (!this.#hasSeveralRows && this.#beginsMoreRows(text)) this.#addRows();
    this.#beforePrevious = this.#previous;
    this.#previous = text;
    this.#assignments?.add(text, name);
    if (text === ';') this.#verb = '';
    if (!this.#isOpen) return;
    this.#isJoin ||= JOINS.has(text);
    if (this.#depth <= 0 && JOINS.has(text)) this.#beginReference();
    this.#isInCondition ||= this.#depth <= 0 && text === 'on';
    if (text === '(') this.#depth += 1;
    else if (text === ')') this.#depth -= 1;
    else if (text === ';' || (this.#depth <= 0 && AFTER_TABLES.has(text))) this.#endTables();
    else if (name !== undefined) this.#addName(name);
  }

  #begin(next: string): void {
    const verb = this.#previous;
    const isFunction = next === '(' && verb !== 'update';
    if (isFunction || BEFORE_OTHER_MEANING.has(this.#beforePrevious)) return;
    if (this.#beforePrevious === 'key') {
      this.#addNamesTo('changed');
      if (this.#hasSeveralRows) this.#addNamesTo('upserted');
      return;
    }
    [this.#verb, this.#names, this.#depth, this.#isOpen] = [verb, [], 0, true];
    [this.#isJoin, this.#hasSeveralRows, this.#references] = [false, false, []];
    this.#beginReference();
  }

  #beginReference(): void {
    this.#references.push([]);
    this.#isInCondition = false;
  }

  #beginsMoreRows(text: string): boolean {
    if (text === 'select' || text === 'table') return true;
    const followsRow = this.#beforePrevious === ')' && this.#previous === ',';
    return followsRow && (text === '(' || text === 'row');
  }

  #addRows(): void {
    this.#hasSeveralRows = true;
    if (this.#verb === 'replace') this.#addNamesTo('upserted');
  }

  #endTables(): void {
    this.#isOpen = false;
    if (this.#verb === 'update')
      this.#assignments = new Assignments(this.found, this.#references, this.#isJoin);
  }

  #addName(name: string): void {
    const { written, changed, upserted } = this.found;
    this.#names.push(name);
    written.add(name);
    if (CHANGE_VERBS.has(this.#verb)) changed.add(name);
    if (!this.#isInCondition) this.#references.at(-1)?.push(name);
    if (this.#verb === 'replace' && this.#hasSeveralRows) upserted.add(name);
  }

  #addNamesTo(how: keyof Targets): void {
    for (const name of this.#names) this.found[how].add(name);
  }
}
