import { findWords, splitList, type Token, unquoted } from '../../../common/sql/dump-tokens.ts';
import { excerpt } from '../../../common/sql/latin1.ts';
import type { Quoting } from '../../../common/sql/spans.ts';
import { Refusal, SCRATCH_SERVER } from '../errors.ts';
import type { Statement } from './split.ts';

/** The session variables that change the meaning of a statement. */
const DEFAULTS = {
  character_set_client: 'utf8mb4',
  /** May also be a character set name, which means that character set's default collation. */
  collation_connection: 'utf8mb4',
  /**
   * The `sql_mode` that mysqldump sets at the top of a dump. The import uses it by default, because
   * `--compact` dumps omit that SET statement.
   */
  sql_mode: 'NO_AUTO_VALUE_ON_ZERO',
  time_zone: '+00:00',
  foreign_key_checks: 'off',
  /** Tracked but never sent to the server, because the import manages its own transactions. */
  autocommit: 'on',
};

/** The session settings under which a statement of the dump runs. */
export type Settings = Readonly<typeof DEFAULTS>;
export const DEFAULT_SETTINGS: Settings = DEFAULTS;

/** The settings of a new `mysql` client session. */
const CLIENT_SETTINGS: Settings = {
  ...DEFAULTS,
  sql_mode:
    'ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION',
  time_zone: 'DEFAULT',
  foreign_key_checks: 'on',
};

/**
 * Variables whose assignments in a dump are skipped and reported to the user, because they affect
 * replication, storage engines or the import's own statements.
 */
const SKIPPED =
  /^(?:sql_log_|gtid_|binlog_|session_track_|completion_type$|max_error_count$|resultset_metadata$)|storage_engine$/;
const SWITCH: ReadonlyMap<string, string> = new Map([
  ['0', 'off'],
  ['false', 'off'],
  ['1', 'on'],
  ['true', 'on'],
]);

/** Variables that the import controls itself. Assignments in the dump are silently ignored. */
const IGNORED = new Set([
  'character_set_results',
  'unique_checks',
  'sql_notes',
  'sql_quote_show_create',
  'sql_require_primary_key',
  'sql_generate_invisible_primary_key',
]);
/**
 * User variables in which mysqldump and phpMyAdmin save settings in the header, to restore them in
 * the footer.
 */
const RESTORED_IN_FOOTER = /^old_(?:sql_mode|character_set_client|time_zone)$/;
/**
 * Unsupported character sets: the second byte of a character can be a backslash or a backtick,
 * which would break the parsing of quotes.
 */
const AMBIGUOUS_CHARSETS = /^(?:big5|cp932|gb18030|gbk|sjis)$/;
const REMOVED_MODES = /^(?:NO_AUTO_CREATE_USER|NO_(?:FIELD|KEY|TABLE)_OPTIONS)$/;

export const quotingOf = ({ sql_mode: mode }: Settings): Quoting => ({
  hasEscapes: !mode.includes('NO_BACKSLASH_ESCAPES'),
  hasAnsiQuotes: mode.includes('ANSI'),
});

/** The statement that puts a session into these settings. The values need no escaping. */
export function settingsSql(settings: Settings): string {
  const { collation_connection: collation } = settings;
  const connection = collation.includes('_') ? 'collation_connection' : 'character_set_connection';
  const zone = settings.time_zone === 'DEFAULT' ? 'DEFAULT' : `'${settings.time_zone}'`;
  return (
    `SET character_set_client = '${settings.character_set_client}', ${connection} = ` +
    `'${collation}', sql_mode = '${settings.sql_mode}', time_zone = ${zone}, ` +
    `foreign_key_checks = '${settings.foreign_key_checks}'`
  );
}

/**
 * The value of an expression: null for SQL NULL, undefined if only the server could evaluate it.
 */
type Value = string | null | undefined;

/** The effects of a SET statement other than changes to the tracked settings. */
export interface Effects {
  /**
   * The assignments to user and session variables that must run on the server, because later
   * statements may read those variables.
   */
  readonly forwarded: string[];
  /** Names of the system variables whose assignments are skipped. */
  readonly skipped: string[];
}

/** Interprets the SET statements of a dump. No global variable is ever set by the dump's text. */
export class SettingsTracker {
  current = CLIENT_SETTINGS;
  /** Whether a dump header, which saves the session settings, has been read. */
  hasHeader = false;
  /** False after a dump's header has saved the session settings, until its footer restores them. */
  isClosed = true;
  readonly #saved = new Map<string, Value>();

  /**
   * Interprets one SET statement.
   * @param tokens the tokens after SET
   * @throws Refusal for a value that cannot be interpreted
   */
  apply(statement: Statement, tokens: readonly Token[]): Effects {
    const effects: Effects = { forwarded: [], skipped: [] };
    let scope = 'SESSION';
    for (const assignment of splitList(tokens, 0)) {
      // A scope keyword also applies to the assignments after it.
      scope =
        /^(?:GLOBAL|PERSIST|PERSIST_ONLY|SESSION|LOCAL)$/.exec(assignment[0]?.word ?? '')?.[0] ??
        scope;
      const own = assignment[0]?.word === '@@' ? (assignment[1]?.word ?? '') : scope;
      this.#assign(statement, assignment, effects, /^(?:GLOBAL|PERSIST|PERSIST_ONLY)$/.test(own));
    }
    return effects;
  }

  #assign(
    statement: Statement,
    tokens: readonly Token[],
    effects: Effects,
    isGlobal: boolean,
  ): void {
    const equals = tokens.findIndex(({ word }) => word === '=' || word === ':=');
    if (equals === -1) return this.#setNames(statement, tokens);
    const target = tokens.slice(0, equals);
    const value = tokens.slice(equals + 1);
    const name = nameIn(target);
    if (target[0]?.word === '@') {
      this.#save(name, value);
      effects.forwarded.push(sqlOf(tokens));
      return;
    }
    if (value.some(({ word }) => RESTORED_IN_FOOTER.test(word.toLowerCase()))) this.isClosed = true;
    const variable = name === 'character_set_connection' ? 'collation_connection' : name;
    if (isGlobal || SKIPPED.test(name)) effects.skipped.push(name);
    else if (isSetting(variable)) {
      const result = value[0]?.word === 'DEFAULT' ? null : this.#evaluate(value);
      // If a dump's header is missing, its footer restores settings from user variables that were
      // never set and are NULL. Use the setting's default in that case.
      this.#set(statement, variable, result === null ? CLIENT_SETTINGS[variable] : result);
    } else if (!IGNORED.has(name)) effects.forwarded.push(sqlOf(tokens));
  }

  #save(name: string, value: readonly Token[]): void {
    // A `mysqldump --compact` file has no header, and starts with `SET @saved_cs_client`. Apply the
    // settings of the omitted header, because the dump's rows depend on them.
    if (name === 'saved_cs_client' && this.current === CLIENT_SETTINGS) this.current = DEFAULTS;
    this.#saved.set(name, this.#evaluate(value));
    if (RESTORED_IN_FOOTER.test(name)) {
      this.hasHeader = true;
      this.isClosed = false;
    }
  }

  #setNames(statement: Statement, tokens: readonly Token[]): void {
    const words = tokens.map((token) => unquoted(token).toLowerCase()).join(' ');
    const [, charset, collation] =
      /^(?:names|charset|character set) (\w+)(?: collate (\w+))?$/.exec(words) ?? [];
    this.#set(statement, 'character_set_client', charset);
    this.#set(statement, 'collation_connection', collation ?? charset);
  }

  #evaluate(value: readonly Token[]): Value {
    const first = value[0];
    const name = nameIn(value);
    if (first === undefined) return undefined;
    if (first.word === '@@') return isSetting(name) ? this.current[name] : undefined;
    if (first.word === '@' && value.length === 2)
      return this.#saved.has(name) ? this.#saved.get(name) : null;
    if (value.length === 1) return first.word === 'NULL' ? null : unquoted(first);
    if (value.slice(2, -1).some(({ depth }) => depth === first.depth)) return undefined;
    if (first.word === '(' && value[1]?.word === 'SELECT')
      return this.#evaluate(value.slice(2, -1));
    if (value[1]?.word !== '(') return undefined;
    return this.#call(first.word, splitList(value.slice(2, -1), first.depth + 1));
  }

  /**
   * Evaluates the few SQL functions that appear in HeidiSQL's footer and in scripts that edit
   * `sql_mode`.
   */
  #call(name: string, list: readonly (readonly Token[])[]): Value {
    const values = list.map((argument) => this.#evaluate(argument));
    if (name === 'IFNULL') return values[0] === null ? values[1] : values[0];
    const [condition = []] = list;
    if (name === 'IF' && condition.length === 4 && findWords(condition, 'IS NULL') === 2) {
      const tested = this.#evaluate(condition.slice(0, 2));
      return tested === undefined ? undefined : values[tested === null ? 1 : 2];
    }
    if (!values.every((one) => typeof one === 'string')) return undefined;
    if (name === 'CONCAT') return values.join('');
    const [text = '', from = '', to = ''] = values;
    return name === 'REPLACE' && from !== '' ? text.split(from).join(to) : undefined;
  }

  #set({ sql, line }: Statement, name: keyof Settings, given: string | undefined): void {
    if (given === undefined || !/^[\w+:,/ -]*$/.test(given))
      throw new Refusal(
        `Line ${line}: "${excerpt(sql)}" cannot be evaluated by an import. ${SCRATCH_SERVER}.`,
      );
    // Copy the value, because a substring would keep its whole file chunk in memory.
    let value = Buffer.from(given).toString();
    if (name === 'sql_mode')
      value = value
        .toUpperCase()
        .split(',')
        .filter((mode) => mode !== '' && !REMOVED_MODES.test(mode))
        .join(',');
    else if (name !== 'time_zone') value = SWITCH.get(value.toLowerCase()) ?? value.toLowerCase();
    if (name === 'character_set_client' && AMBIGUOUS_CHARSETS.test(value)) {
      throw new Refusal(
        `Line ${line}: dumps in the character set ${value} are not supported. Dump ` +
          'with --default-character-set=utf8mb4; the tables keep their own character sets.',
      );
    }
    if (this.current[name] !== value) this.current = { ...this.current, [name]: value };
  }
}

const sqlOf = (tokens: readonly Token[]): string =>
  tokens.map(({ text, start }, at) => (tokens[at - 1]?.end === start ? text : ` ${text}`)).join('');

const isSetting = (name: string): name is keyof Settings => Object.hasOwn(DEFAULTS, name);

function nameIn(tokens: readonly Token[]): string {
  const last = tokens.at(-1);
  return last === undefined ? '' : Buffer.from(unquoted(last)).toString().toLowerCase();
}
