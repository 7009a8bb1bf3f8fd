import {
  SIGNED_SUBTRACTION,
  UNLOGGED_VARIABLES,
  VALUE_MODE,
  valueModesIn,
} from '../../decide/schema/unlogged-variables.ts';
import { SCHEMA_COLLATION } from '../../decide/statements/statement.ts';
import type { Tracked } from '../../protocol/response.ts';

/** The key under which a `SET NAMES … COLLATE` is stored in the map of variable assignments. */
const NAMES = 'names';
const CONNECTION = ['character_set_connection', 'collation_connection'];
const PARSING = [
  'sql_mode',
  'div_precision_increment',
  NAMES,
  'character_set_client',
  ...CONNECTION,
];
/** Session tracking reports NULL as an empty string, which these variables do not accept. */
const NULLABLE = new Set(['character_set_results', 'innodb_ft_user_stopword_table']);

function literalOf(name: string, value: Buffer): string {
  const text = value.toString('latin1');
  if (/^-?\d+(?:\.\d+)?$/.test(text)) return text;
  if (text === '' && NULLABLE.has(name)) return 'NULL';
  return `_utf8mb4 X'${value.toString('hex')}'`;
}

const isCollation = (name: string): number => Number(name.startsWith('collation_'));

function withMode(
  unlogged: ReadonlyMap<string, string>,
  mode: Buffer,
): ReadonlyMap<string, string> {
  const changed = new Map(unlogged);
  if (mode.includes('NO_UNSIGNED_SUBTRACTION')) changed.set(SIGNED_SUBTRACTION, 'ON');
  else changed.delete(SIGNED_SUBTRACTION);
  const flags = valueModesIn(mode.toString());
  if (flags !== '') changed.set(VALUE_MODE, flags);
  else changed.delete(VALUE_MODE);
  return changed;
}

/** An immutable record of the system variables that a session has set. */
export class Settings {
  /**
   * The assignments that affect how MySQL parses a statement, such as `sql_mode`. They are joined
   * into one string for easy comparison.
   */
  readonly parsing: string;
  /** The values that the session has given to any of the {@link UNLOGGED_VARIABLES}. */
  readonly unlogged: ReadonlyMap<string, string>;
  /**
   * The SQL assignment for each variable name, ordered by when the variable last changed. The order
   * matters when the session is restored, because setting one variable can reset another.
   */
  readonly #assignments: ReadonlyMap<string, string>;

  constructor(
    assignments: ReadonlyMap<string, string> = new Map(),
    unlogged: ReadonlyMap<string, string> = new Map(),
  ) {
    this.unlogged = unlogged;
    this.#assignments = assignments;
    this.parsing = PARSING.map((name) => assignments.get(name)).join();
  }

  /** Identifies the session's time zone. Empty if the session has not set it. */
  get zone(): string {
    return this.#assignments.get('time_zone') ?? '';
  }

  get hasSchemaCollation(): boolean {
    return this.#assignments.get('collation_connection') === SCHEMA_COLLATION;
  }

  /**
   * Returns a copy of these settings with the given variables changed.
   * @param collation a collation assignment that session tracking does not report
   */
  with(variables: Tracked['variables'], collation?: string): Settings {
    const assignments = new Map(this.#assignments);
    let { unlogged } = this;
    const append = (name: string, assignment: string): void => {
      assignments.delete(name);
      assignments.set(name, assignment);
    };
    // MySQL reports the final values in no particular order. Sort collations last, because setting
    // a character set resets its collation.
    for (const [name, value] of variables.toSorted(([a], [b]) => isCollation(a) - isCollation(b))) {
      // Skip these two variables. USE reports them, but restoring the schema also restores them.
      if (name === 'character_set_database' || name === 'collation_database') continue;
      if (name === 'character_set_connection') assignments.delete('collation_connection');
      if (UNLOGGED_VARIABLES.has(name)) unlogged = new Map(unlogged).set(name, value.toString());
      if (name === 'sql_mode') unlogged = withMode(unlogged, value);
      append(name, `SESSION ${name} = ${literalOf(name, value)}`);
    }
    if (collation === SCHEMA_COLLATION) append('collation_connection', collation);
    else if (collation !== undefined) {
      for (const name of CONNECTION) assignments.delete(name);
      append(NAMES, collation);
    }
    return new Settings(assignments, unlogged);
  }

  /** The statements that restore the variables on a new connection. */
  restoration(): readonly string[] {
    return [...this.#assignments.values()].map((assignment) => `SET ${assignment}`);
  }
}
