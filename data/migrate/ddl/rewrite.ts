import {
  type Edit,
  edited,
  findWords,
  removal,
  splitList,
  type Token,
  tokenize,
} from '../../../common/sql/dump-tokens.ts';
import { RESERVED } from '../../../common/sql/incompatible.ts';
import { bytesOf } from '../../../common/sql/latin1.ts';
import { quoted } from '../../../common/sql/quote.ts';
import type { Ddl } from './classify.ts';
import { columnsOf } from './columns.ts';
import { hasImplicitDefiner } from './definer.ts';
import { disabledEvent } from './scheduled-event.ts';
import { wordsOf } from './statement.ts';

const MYSQL_9 = 90_000;
/**
 * Words that are valid identifiers in some MySQL releases and reserved in others, and so are quoted
 * in replayed DDL. Quoting every occurrence is safe, because MySQL Community uses none of them as a
 * DDL keyword.
 */
const NEW_KEYWORDS = new Set([...RESERVED, 'MANUAL', 'PARALLEL']);

/** Server-specific table options, each with a replacement that works on every server. */
const TABLE_OPTIONS: readonly (readonly [RegExp, string])[] = [
  // Replacing any engine with InnoDB is safe, because hazards.ts rejects non-InnoDB tables. So even
  // if the statement names another engine, the server that first ran the statement must have
  // created an InnoDB table.
  [/^ENGINE (?:= )?\S+/, 'ENGINE = InnoDB'],
  [/^(?:TABLESPACE|(?:DATA|INDEX) DIRECTORY) (?:= )?\S+/, 'ENGINE = InnoDB'],
  // Let the server choose the algorithm, because whether INSTANT is possible depends on the MySQL
  // version and the table's history.
  [/^ALGORITHM (?:= )?INSTANT/, 'ALGORITHM = DEFAULT'],
  // In the binary log, CREATE TABLE … SELECT appears as CREATE TABLE … START TRANSACTION. Remove
  // that clause, because the migration could not update its stored replication position in the
  // transaction that the clause opens.
  [/^START TRANSACTION/, ''],
];

const appended = (token: Token | undefined, text: string): readonly Edit[] =>
  token === undefined ? [] : [{ start: token.end, end: token.end, text: ` ${text} ` }];

const replaced = (tokens: readonly Token[], text: string): readonly Edit[] => [
  ...appended(tokens.at(-1), text),
  ...removal(tokens),
];

function replacedWords(tokens: readonly Token[], pattern: RegExp, text: string): readonly Edit[] {
  return tokens.flatMap((_, at) => {
    const words = pattern.exec(wordsOf(tokens.slice(at, at + 4)))?.[0].split(' ') ?? [];
    return replaced(tokens.slice(at, at + words.length), text);
  });
}

function optionEdits({ tail }: Ddl): readonly Edit[] {
  // Consider only table option clauses. In other clauses, a word such as ENGINE is an identifier.
  const beforeOrder = tail.slice(0, findWords(tail, 'ORDER BY') + 1 || undefined);
  return splitList(beforeOrder, 0)
    .filter(([first]) => !/^(?:ADD|ALTER|CHANGE|DROP|LIKE|MODIFY|RENAME)$/.test(first?.word ?? ''))
    .map((clause) => clause.filter(({ depth }) => depth === 0))
    .flatMap((options) =>
      TABLE_OPTIONS.flatMap(([pattern, text]) => replacedWords(options, pattern, text)),
    );
}

/**
 * Makes a REFERENCES clause in a column definition act the same on every version. MySQL 8 ignores
 * the clause, so it is removed from DDL that ran on MySQL 8. MySQL 9 enforces the clause, so it
 * becomes an explicit FOREIGN KEY in DDL that ran on MySQL 9.
 */
function referenceEdits(ddl: Ddl): readonly Edit[] {
  return columnsOf(ddl).flatMap(({ name, definition }) => {
    const at = findWords(definition, 'REFERENCES');
    if (at === -1) return [];
    const [place] = /(?<!REFERENCES|\.) (?:FIRST|AFTER \S+)$/.exec(wordsOf(definition)) ?? [''];
    const clause = definition.slice(at, definition.length + 1 - place.split(' ').length);
    if (ddl.statement.scope.version < MYSQL_9) return removal(clause);
    const key = `FOREIGN KEY (${name.text}) ${clause.map(({ text }) => text).join(' ')}`;
    return [
      ...removal(clause),
      ...appended(definition.at(-1), `, ${name.depth === 0 ? 'ADD ' : ''}${key}`),
    ];
  });
}

function definerEdits(ddl: Ddl): readonly Edit[] {
  const { head, statement } = ddl;
  const account = statement.query.invoker.map(quoted).join('@');
  return hasImplicitDefiner(ddl) ? replaced(head, `ALTER DEFINER = ${bytesOf(account)} EVENT`) : [];
}

/** Removes the tables or views of unselected databases from a DROP statement. */
function dropEdits({ statement, head }: Ddl): readonly Edit[] {
  const list = [...tokenize(statement.sql, statement.quoting)].slice(head.length);
  const items = splitList(list, 0);
  const kept = items.filter((item) => statement.isSelected(statement.nameIn(item).database));
  if (kept.length === items.length) return [];
  return replaced(list, kept.map((item) => item.map(({ text }) => text).join(' ')).join(', '));
}

function editsOf(ddl: Ddl): readonly Edit[] {
  switch (ddl.action) {
    case 'CREATE TABLE':
    case 'ALTER TABLE':
      return [...optionEdits(ddl), ...referenceEdits(ddl)];
    case 'DROP TABLE':
    case 'DROP VIEW':
      return dropEdits(ddl);
    case 'ALTER DATABASE':
      return replacedWords(ddl.tail, /^READ ONLY (?:= )?\S+/, '');
    case 'ALTER EVENT':
      return definerEdits(ddl);
    default:
      return [];
  }
}

/**
 * Rewrites a statement to have the same effect on any destination version as it had on the origin.
 * Pure function.
 */
export function rewritten(ddl: Ddl): string {
  const { statement } = ddl;
  const sql = edited(statement.sql, editsOf(ddl));
  if (/^(?:CREATE|ALTER) EVENT$/.test(ddl.action)) return disabledEvent(sql, statement.quoting);
  // Newly reserved words are quoted below, but not in stored programs, whose text must stay
  // identical on both servers.
  if (!/(?:DATABASE|TABLE|INDEX|VIEW)$/.test(ddl.action)) return sql;
  const names = [...tokenize(sql, statement.quoting)].filter(({ word }) => NEW_KEYWORDS.has(word));
  return edited(
    sql,
    names.map(({ start, end, text }) => ({ start, end, text: quoted(text) })),
  );
}
