import { quoted as shellWords } from '../../../common/servers/mysql/client.ts';
import { qualified } from '../../../common/sql/quote.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';

export const pathOf = ({ database, name }: Named): string => qualified(database, name);

/** Removes duplicates, and all properties besides the names. */
export const distinct = (tables: readonly Named[]): readonly Named[] => [
  ...new Map(
    tables.map(({ database, name }) => [qualified(database, name), { database, name }]),
  ).values(),
];

export const includes = (tables: readonly Named[], { database, name }: Named): boolean =>
  tables.some((table) => table.database === database && table.name === name);

/** The shell command that copies the tables again. */
export function recopyCommand(tables: readonly Named[]): string {
  const words = distinct(tables).map((table) => {
    const plain = `${table.database}.${table.name}`;
    return /^\w+\.\w+$/.test(plain) ? plain : shellWords([pathOf(table)]);
  });
  return `npx holdfast migrate recopy ${words.join(' ')}`;
}

const NAME = '(`(?:[^`]|``)+`|[^`.]+)';
const TABLE = new RegExp(`^${NAME}\\.${NAME}$`);
const unquoted = (name: string): string =>
  name.startsWith('`') ? name.slice(1, -1).replaceAll('``', '`') : name;

/** Parses `DATABASE.TABLE`, where either name can be in backticks. */
export function parseTable(text: string): Named | undefined {
  const [, database, name] = TABLE.exec(text) ?? [];
  return database && name ? { database: unquoted(database), name: unquoted(name) } : undefined;
}
