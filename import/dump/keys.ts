import type { Notes } from '../notes.ts';
import type { Altered, Created } from './tables.ts';

/**
 * Decides the keys that a CREATE TABLE statement needs in addition.
 *
 * A primary key is created with its table. phpMyAdmin adds it after the rows, which would rebuild
 * the table, and conflict with a key that `sql_generate_invisible_primary_key` has generated.
 */
export class Keys {
  /** The line of the ALTER TABLE statement whose primary key moves into CREATE TABLE. */
  movedFrom: number | undefined;
  #primaryKey: string | undefined;
  #autoIncrement: string | undefined;
  readonly #indexed: string[];
  readonly #created: Pick<Created, 'hasPrimaryKey' | 'isPartitioned'>;

  constructor(created: Created) {
    // Copies: substrings would keep chunks of the file in memory.
    const { hasPrimaryKey, isPartitioned, autoIncrement, indexed } = structuredClone(created);
    this.#created = { hasPrimaryKey, isPartitioned };
    this.#autoIncrement = autoIncrement;
    this.#indexed = indexed.map(bare);
  }

  alter(altered: Altered, line: number): void {
    const { primaryKey, autoIncrement } = structuredClone(altered);
    this.#autoIncrement ??= autoIncrement;
    if (primaryKey === undefined || this.#created.hasPrimaryKey || this.movedFrom !== undefined)
      return;
    [this.#primaryKey, this.movedFrom] = [primaryKey.sql, line];
    this.#indexed.push(bare(primaryKey.firstColumn ?? ''));
  }

  /** @returns definitions for the table's list of columns and keys */
  additions(table: string, notes: Notes): readonly string[] {
    const counter = this.#autoIncrement;
    const isKeyless = !this.#created.hasPrimaryKey && this.#primaryKey === undefined;
    if (isKeyless && counter !== undefined && !this.#created.isPartitioned) {
      notes.add('Made the AUTO_INCREMENT column the primary key', table);
      return [`PRIMARY KEY (${counter})`];
    }
    if (isKeyless) notes.add('No primary key in the dump', table);
    const moved = this.#primaryKey === undefined ? [] : [this.#primaryKey];
    if (counter === undefined || this.#indexed.includes(bare(counter))) return moved;
    notes.add('Added the index that InnoDB needs on an AUTO_INCREMENT column', table);
    return [...moved, `KEY (${counter})`];
  }
}

const bare = (column: string): string => column.replaceAll(/[`"]/g, '').toLowerCase();
