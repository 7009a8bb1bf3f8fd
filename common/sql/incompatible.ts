import { BYTE } from './spans.ts';
import { DEFAULT_DIALECT, Tokenizer } from './tokenizer.ts';

/* Finds accounts and stored objects that work in MySQL 8.4 but not in 9.7. */

/** Words that are reserved in MySQL 9.7 but not in 8.4. */
export const RESERVED = ['CUBE', 'EXTERNAL', 'LIBRARY', 'QUALIFY', 'TABLESAMPLE'];
/** Functions that MySQL 9.7 provides only through an optional component. */
const REMOVED_FUNCTIONS = ['MD5', 'SHA1', 'SHA'];

const ACCOUNTS = `SELECT JSON_QUOTE(CONCAT(QUOTE(user), '@', QUOTE(host))) FROM mysql.user
  WHERE plugin = 'mysql_native_password' ORDER BY user, host`;

/**
 * Each entry has an object kind, its information_schema table, and that table's columns for the
 * schema, the object's name and the SQL text.
 */
export const PROGRAMS = [
  ['routine', 'routines', 'routine_schema', 'routine_name', 'routine_definition'],
  ['trigger', 'triggers', 'trigger_schema', 'trigger_name', 'action_statement'],
  ['event', 'events', 'event_schema', 'event_name', 'event_definition'],
  ['view', 'views', 'table_schema', 'table_name', 'view_definition'],
];

const DEFINITIONS = [
  ...PROGRAMS,
  ['constraint', 'check_constraints', 'constraint_schema', 'constraint_name', 'check_clause'],
  ['index', 'statistics', 'table_schema', "table_name, '.', index_name", 'expression'],
  [
    'column',
    'columns',
    'table_schema',
    "table_name, '.', column_name",
    "IF(extra LIKE 'DEFAULT_GENERATED%', CONVERT(column_default USING utf8mb4), generation_expression)",
  ],
];

const suspectsIn = (schemas: string): readonly string[] =>
  DEFINITIONS.map(
    ([kind, table, schema, name, text]) =>
      `SELECT JSON_OBJECT('object', CONCAT('${kind} ', ${schema}, '.', ${name}), 'sql', ${text})
      FROM information_schema.${table}
      WHERE ${schema} ${schemas}
        AND LOWER(${text}) REGEXP '${[...RESERVED, ...REMOVED_FUNCTIONS].join('|').toLowerCase()}'`,
  );

/**
 * Removes the backslashes that information_schema adds to quotes in expressions, as in
 * _utf8mb4\'text\'.
 */
function unescaped(sql: string): Buffer {
  const bytes = Buffer.from(sql);
  const tokens = new Tokenizer(bytes, DEFAULT_DIALECT);
  while (tokens.next() !== 'end')
    if (bytes[tokens.start] === BYTE.backslash && bytes[tokens.end] === BYTE.quote)
      return Buffer.from(sql.replaceAll(/\\(.)/gs, '$1'));
  return bytes;
}

/** Returns the unquoted, unqualified words in the SQL, and the subset that are function calls. */
function wordsIn(sql: Buffer): Readonly<Record<'words' | 'calls', ReadonlySet<string>>> {
  const words = new Set<string>();
  const calls = new Set<string>();
  const tokens = new Tokenizer(sql, DEFAULT_DIALECT);
  let word: string | undefined;
  while (tokens.next() !== 'end') {
    const { kind, start, end } = tokens;
    if (word !== undefined && kind === 'symbol' && tokens.name() === '(') calls.add(word);
    const isQualified = sql[start - 1] === BYTE.dot || sql[end] === BYTE.dot;
    word = kind === 'word' && !isQualified ? tokens.name().toUpperCase() : undefined;
    if (word !== undefined) words.add(word);
  }
  return { words, calls };
}

/** Lists the constructs in a stored object's SQL that MySQL 9.7 rejects, each with a remedy. */
export function refusedIn(sql: string): readonly string[] {
  const { words, calls } = wordsIn(unescaped(sql));
  return [
    ...REMOVED_FUNCTIONS.filter((name) => calls.has(name)).map(
      (name) => `calls ${name}(), which is no longer built in. Use SHA2(), or drop it`,
    ),
    ...RESERVED.filter((word) => words.has(word)).map(
      (word) => `uses the reserved word ${word} as a name. Quote it with backticks`,
    ),
  ];
}

/**
 * Finds the accounts and stored objects that would not work in MySQL 9.7.
 * @param query runs a statement on the primary, and parses each row as JSON
 * @returns a message for each account or stored object that must be changed before the upgrade
 */
export async function findIncompatible(
  query: (sql: string) => Promise<readonly unknown[]>,
): Promise<readonly string[]> {
  const accounts = (await query(ACCOUNTS)) as readonly string[];
  return [
    ...accounts.map(
      (account) =>
        `The account ${account} uses mysql_native_password, which is removed. Run: ` +
        `ALTER USER ${account} IDENTIFIED WITH caching_sha2_password BY 'PASSWORD'`,
    ),
    ...(await incompatibleObjects(
      query,
      "NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')",
    )),
  ];
}

/**
 * Like {@link findIncompatible}, but checks only stored objects.
 * @param schemas a condition on the schema name, such as `IN ('shop')`
 */
export async function incompatibleObjects(
  query: (sql: string) => Promise<readonly unknown[]>,
  schemas: string,
): Promise<readonly string[]> {
  const objects = (await query(suspectsIn(schemas).join(' UNION ALL '))) as readonly Readonly<
    Record<'object' | 'sql', string>
  >[];
  return objects.flatMap(({ object, sql }) =>
    refusedIn(sql).map((text) => `The ${object} ${text}.`),
  );
}
