import type { Random } from '../../../drills/random.ts';
import { IDS, query, type Step } from '../script.ts';
import { GRAMMAR } from './grammar.ts';
import type { Schema } from './schema.ts';

/** Expands templates of the grammar for one script. */
export class Sentences {
  readonly random: Random;
  readonly #schema: Schema;
  readonly #idBase: number;
  readonly #commentRate: number;
  #highIds = 0;
  #names = 0;

  constructor(random: Random, schema: Schema, idBase: number) {
    this.random = random;
    this.#schema = schema;
    this.#idBase = idBase;
    this.#commentRate = random.pick([0, 0, 0.3]);
  }

  get hasHighIds(): boolean {
    return this.#highIds > 0;
  }

  /** Generates one query per template. `<table>` expands to the same table in all of them. */
  steps(...templates: readonly string[]): Step[] {
    const table = this.#table();
    return templates.map((template) => query(this.sql(template, table)));
  }

  sql(template: string, table = this.#table()): string {
    const sql = this.#expand(`~${template}`, table)
      .replaceAll('~', () =>
        this.random.chance(this.#commentRate) ? ` ${this.#expand('<comment>', table)}` : ' ',
      )
      .trimStart();
    return this.random.chance(0.1) ? sql.toLowerCase() : sql;
  }

  statementName(): string {
    this.#names += 1;
    return `s${this.#names}`;
  }

  /** Picks a table, preferring the first, which has the triggers and is the foreign key parent. */
  #table(): number {
    return this.random.chance(0.5) ? 0 : this.random.whole(1, this.#schema.tables.length - 1);
  }

  #expand(template: string, table: number): string {
    const text = template
      .replaceAll(/\[([^[\]]*)\]/g, (_, part: string) => (this.random.chance(0.5) ? part : ''))
      .replaceAll(/\{([^{}]*)\}/g, (_, parts: string) => this.random.pick(parts.split('|')));
    if (text !== template) return this.#expand(text, table);
    return text.replaceAll(/<(\w+)>/g, (_, name: string) => {
      const production = GRAMMAR[name];
      if (production === undefined) return this.#terminal(name, table);
      return this.#expand(this.random.pick(production), table);
    });
  }

  /**
   * Expands a name or ID. Literal IDs are below or far above the generated IDs, to avoid
   * collisions.
   */
  #terminal(name: string, table: number): string {
    const { tables, column, spare } = this.#schema;
    const block = this.#idBase + table * IDS.perTable;
    if (name === 'highId') this.#highIds += 1;
    const value = {
      table: tables[table],
      other: tables[(table + 1) % tables.length],
      first: tables[0],
      spare,
      n: column,
      id: block + IDS.lastSeeded - this.random.whole(0, 1),
      parent: this.#idBase + IDS.lastSeeded - this.random.whole(0, 1),
      freeId: block + this.random.whole(1, 7),
      highId: this.#highIds < 5 ? block + 200 * this.#highIds : 'NULL',
    }[name];
    if (value === undefined) throw new Error(`The grammar has no production <${name}>`);
    return String(value);
  }
}
