import { isProtected } from '../../common/mysql/stored-names.ts';
import { UsageError } from '../../common/terminal/command.ts';
import { printable } from '../../common/terminal/printable.ts';

/** A database, or a table in it. */
export interface Name {
  readonly database: string;
  readonly table: string | undefined;
}

const PART = '`(?:[^`]|``)+`|[^`.]+';
const NAME = new RegExp(`^(${PART})(?:\\.(${PART}))?$`);

const unquoted = (part: string): string =>
  part.startsWith('`') ? part.slice(1, -1).replaceAll('``', '`') : part;

/**
 * Parses `DATABASE.TABLE` or `DATABASE`. Each part may be in backticks.
 * @param home the database of a table without one
 * @throws UsageError
 */
export function parseName(text: string, kind: 'table' | 'database', home?: string): Name {
  const parts = (NAME.exec(text.trim())?.slice(1) ?? []).flatMap((part?: string) =>
    part === undefined ? [] : unquoted(part),
  );
  const all = parts.length === 1 && home !== undefined ? [home, ...parts] : parts;
  const [database = '', table] = all;
  const form = kind === 'table' ? 'DATABASE.TABLE, such as shop.orders' : 'a name such as shop';
  if (all.length !== (kind === 'table' ? 2 : 1) || !all.every((one) => /^.{0,63}[^ ]$/su.test(one)))
    throw new UsageError(
      `"${printable(text)}" is not a valid ${kind} name. Expected ${form}, with backticks around a part that has a dot.`,
    );
  if (isProtected(database))
    throw new UsageError(
      `${printable(database)} is a system database. Only a restore of the whole installation includes it.`,
    );
  return { database, table };
}

export const nameText = ({ database, table }: Name): string =>
  printable(table === undefined ? database : `${database}.${table}`);
