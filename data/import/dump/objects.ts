import {
  type Edit,
  edited,
  findWords,
  removal,
  type Token,
} from '../../../common/sql/dump-tokens.ts';
import { bytesOf } from '../../../common/sql/latin1.ts';
import { quoted } from '../../../common/sql/quote.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import { Cursor } from './cursor.ts';
import type { Settings } from './settings.ts';
import type { ObjectStep, ObjectType } from './steps.ts';

/**
 * A view, routine, trigger or event of the dump. These are created in the target database after the
 * tables are in place.
 */
export interface StoredObject extends Named {
  readonly type: ObjectType;
  /** The CREATE statement without its DEFINER clause, as latin1 (one character per byte). */
  readonly sql: string;
  readonly settings: Settings;
  readonly line: number;
  readonly lowerCaseNames?: boolean | undefined;
  /** The table of a trigger. */
  readonly table: string | undefined;
  /** Set if the object keeps its definer: the edit that puts the DEFINER clause back. */
  readonly definerClause?: Edit | undefined;
  /** If set, the database's collation while the object is created. Its variables inherit it. */
  readonly collation?: string | undefined;
}

function tableAfterOn(tokens: readonly Token[]): Token | undefined {
  const on = findWords(tokens, 'ON');
  return tokens[tokens[on + 2]?.word === '.' ? on + 3 : on + 1];
}

/** Returns a trigger that is defined on another table of the same database. */
export function onTable(trigger: StoredObject, name: string): StoredObject {
  const tokens = new Cursor(trigger, trigger.settings).rest();
  const { start = 0 } = tokens[findWords(tokens, 'ON') + 1] ?? {};
  const edits = [{ start, end: tableAfterOn(tokens)?.end ?? start, text: quoted(name) }];
  return { ...trigger, sql: edited(trigger.sql, edits) };
}

export function readObject({
  type,
  database,
  name,
  cursor,
}: Pick<ObjectStep, 'type' | 'database' | 'name' | 'cursor'>): StoredObject {
  const {
    statement: { sql, line, lowerCaseNames },
    settings,
  } = cursor;
  const tokens = cursor.rest();
  const table = type === 'TRIGGER' ? tableAfterOn(tokens) : undefined;
  // Remove the semicolon that mysqldump leaves at the end of a trigger's body, because MySQL would
  // reject it.
  const semicolon = tokens.slice(-1).filter(({ word }) => word === ';');
  const text = edited(sql, [...cursor.edits, ...removal(semicolon)]);
  // Clone the SQL text, because a substring would keep its whole file chunk in memory.
  return {
    type,
    database,
    name,
    settings,
    line,
    lowerCaseNames,
    sql: structuredClone(text),
    table: table && cursor.nameOf(table),
  };
}

/** A name of the form `first`.`second` in a definition. The first part may be a database. */
export interface QualifiedName extends Named {
  readonly qualifier: Token;
  /**
   * True if the first part must be a database; false if the name could also be `table`.`column`.
   */
  readonly isCertain: boolean;
}

const BEFORE_TABLE = /^(?:FROM|JOIN|STRAIGHT_JOIN|INTO|UPDATE|TABLE|CALL)$/;

/** Returns all identifiers in an object's definition, and separately the qualified names. */
export function namesIn(object: Pick<StoredObject, 'sql' | 'line' | 'settings'>): {
  readonly all: ReadonlySet<string>;
  readonly qualified: readonly QualifiedName[];
} {
  const cursor = new Cursor(object, object.settings);
  const tokens = cursor.rest();
  let before = '';
  const qualified = tokens.flatMap((qualifier, at) => {
    const previous = before;
    const name = tokens[at + 2];
    if (qualifier.word !== '(') before = qualifier.word;
    if (previous === '.' || tokens[at + 1]?.word !== '.' || name === undefined) return [];
    const isCertain = BEFORE_TABLE.test(previous) || /^[.(]$/.test(tokens[at + 3]?.word ?? '');
    const database = cursor.nameOf(qualifier);
    return [{ database, name: cursor.nameOf(name), qualifier, isCertain }];
  });
  return { all: new Set(tokens.map((token) => cursor.nameOf(token))), qualified };
}

/** Returns the tables that an object's definition writes with INSERT or REPLACE. */
export function tablesWrittenBy(object: StoredObject): readonly string[] {
  const cursor = new Cursor(object, object.settings);
  const names: string[] = [];
  while (cursor.peek() !== undefined) {
    if (!/^(?:INSERT|REPLACE)$/.test(cursor.next().word)) continue;
    while (cursor.take('IGNORE', 'INTO'));
    if (cursor.peek() !== undefined) names.push(cursor.named(object.database).name);
  }
  return names;
}

/** Returns the tables that a statement references after FROM, JOIN, UPDATE and similar keywords. */
export function tablesQueriedBy({ statement, settings, database }: Cursor): readonly Named[] {
  const cursor = new Cursor(statement, settings);
  const names: Named[] = [];
  let listDepth: number | undefined;
  while (cursor.peek(1) !== undefined) {
    if (cursor.take('KEY UPDATE', 'ON UPDATE', 'FOR UPDATE')) continue;
    const { word, depth } = cursor.next();
    if (/^(?:FROM|JOIN|STRAIGHT_JOIN|UPDATE|USING|TABLE)$/.test(word)) listDepth = depth;
    else if (word !== ',' || depth !== listDepth) {
      if (/^(?:SET|WHERE|SELECT|VALUES)$/.test(word) || depth < (listDepth ?? 0))
        listDepth = undefined;
      continue;
    }
    while (cursor.take('(', 'IGNORE', 'LOW_PRIORITY'));
    names.push(cursor.named(database));
  }
  return names;
}

/** Whether a view selects from a table without naming its database. */
export function hasUnqualifiedTable(view: StoredObject): boolean {
  const tokens = new Cursor(view, view.settings).rest().filter(({ word }) => word !== '(');
  return tokens.some(
    ({ word }, at) =>
      BEFORE_TABLE.test(word) && tokens[at + 1]?.word !== 'SELECT' && tokens[at + 2]?.word !== '.',
  );
}

/**
 * Returns an object's SQL with its database qualifiers replaced.
 * @param databaseFor returns the new database for a name, or undefined to leave the name unchanged
 */
export const requalified = (
  object: StoredObject,
  databaseFor: (name: QualifiedName) => string | undefined,
): string =>
  edited(
    object.sql,
    namesIn(object).qualified.flatMap((name) => {
      const database = databaseFor(name);
      if (database === undefined || database === name.database) return [];
      return [{ ...name.qualifier, text: bytesOf(quoted(database)) }];
    }),
  );
