import type { Notes } from '../notes.ts';
import type { Named } from './cursor.ts';
import type { TableStep } from './steps.ts';
import { type Edit, findWords, removal, splitList, type Token } from './tokens.ts';

/* Reads CREATE TABLE and ALTER TABLE, and converts what cannot be replicated or cloned. */

const CONVERTED_ENGINES = /^(?:MYISAM|MEMORY|HEAP|CSV|ARCHIVE|ARIA|ROCKSDB|TOKUDB|NDB|NDBCLUSTER)$/;
/** Their rows are stored elsewhere, so an InnoDB table of the same name would be wrong. */
const REFUSED_ENGINES = /^(?:MRG_MYISAM|MERGE|FEDERATED|BLACKHOLE)$/;
/** They name files of the source server, or only apply to other engines. */
const REMOVED_OPTIONS = [
  ['DATA', 'DIRECTORY'],
  ['INDEX', 'DIRECTORY'],
  ['TABLESPACE'],
  ['PAGE_CHECKSUM'],
  ['TRANSACTIONAL'],
];
const KEY_WORDS = /^(?:PRIMARY|UNIQUE|KEY|INDEX|FULLTEXT|SPATIAL|CONSTRAINT|FOREIGN|CHECK)$/;

/** The parent table of a foreign key, and where its name is in the statement. */
export type Reference = Named & Pick<Edit, 'start' | 'end'>;

/** What both statements have. */
interface Definition {
  readonly edits: readonly Edit[];
  readonly references: readonly Reference[];
  /** The AUTO_INCREMENT column, as it is written. */
  readonly autoIncrement: string | undefined;
}

export interface Created extends Definition {
  readonly hasPrimaryKey: boolean;
  /** The first column of each index, as it is written. */
  readonly indexed: readonly string[];
  readonly isPartitioned: boolean;
  /** The position of the parenthesis that closes the list of columns and keys. */
  readonly listEnd: number;
}

export interface Altered extends Definition {
  /** An ADD PRIMARY KEY clause. */
  readonly primaryKey:
    | {
        readonly sql: string;
        readonly firstColumn: string | undefined;
        readonly removal: readonly Edit[];
      }
    | undefined;
}

const has = (tokens: readonly Token[], words: string): boolean => findWords(tokens, words) !== -1;
const firstColumn = (key: readonly Token[]): string | undefined =>
  key[findWords(key, '(') + 1]?.text;

/** @throws Refusal */
export function readCreate(step: TableStep, notes?: Notes): Created {
  const { cursor } = step;
  const tokens = cursor.rest();
  const closing = tokens.findIndex(({ word, depth }) => word === ')' && depth === 0);
  if (tokens[0]?.word !== '(' || closing === -1 || has(tokens, 'SELECT'))
    cursor.refuse('does not define its columns, as a dump does. Run it with holdfast mysql');
  const [list, options] = [tokens.slice(1, closing), tokens.slice(closing + 1)];
  const items = splitList(list, 1);
  const isKey = (item: readonly Token[]): boolean => KEY_WORDS.test(item[0]?.word ?? '');
  return {
    edits: convertOptions(step, options, notes),
    references: referencesIn(step, list),
    autoIncrement: items.find((item) => has(item, 'AUTO_INCREMENT'))?.[0]?.text,
    hasPrimaryKey: has(list, 'PRIMARY KEY'),
    indexed: items.flatMap((item) => {
      if (isKey(item)) return firstColumn(item) ?? [];
      return has(item, 'KEY') || has(item, 'UNIQUE') ? (item[0]?.text ?? []) : [];
    }),
    isPartitioned: has(options, 'PARTITION BY'),
    listEnd: tokens[closing]?.start ?? 0,
  };
}

/** @throws Refusal */
export function readAlter(step: TableStep, notes?: Notes): Altered {
  const tokens = step.cursor.rest();
  const clauses = splitList(tokens, 0);
  if (clauses.some(([first]) => /^(?:RENAME|DISCARD|IMPORT|EXCHANGE)$/.test(first?.word ?? '')))
    step.cursor.refuse('is not supported in a dump. Run it with holdfast mysql after the import');
  const modified = clauses.find(
    (clause) => clause[0]?.word === 'MODIFY' && has(clause, 'AUTO_INCREMENT'),
  );
  const key = clauses.find((clause) => clause[0]?.word === 'ADD' && has(clause, 'PRIMARY KEY ('));
  const options = clauses.filter(([first]) => !/^(?:ADD|MODIFY|CHANGE)$/.test(first?.word ?? ''));
  return {
    edits: convertOptions(step, options.flat(), notes),
    references: referencesIn(step, tokens),
    autoIncrement: modified?.[modified[1]?.word === 'COLUMN' ? 2 : 1]?.text,
    primaryKey: key && primaryKeyIn(key, tokens),
  };
}

function primaryKeyIn(clause: readonly Token[], tokens: readonly Token[]): Altered['primaryKey'] {
  const start = tokens.findIndex((token) => token === clause[0]);
  const comma = tokens[start + clause.length] ?? tokens[start - 1];
  return {
    sql: clause
      .slice(1)
      .map(({ text }) => text)
      .join(' '),
    firstColumn: firstColumn(clause),
    removal: removal(comma === undefined ? clause : [...clause, comma]),
  };
}

function referencesIn({ cursor, database }: TableStep, tokens: readonly Token[]): Reference[] {
  return tokens.flatMap(({ word }, at) => {
    if (word !== 'REFERENCES') return [];
    const [first, dot, third] = tokens.slice(at + 1, at + 4);
    const last = dot?.word === '.' ? third : first;
    if (first === undefined || last === undefined) return [];
    return [
      {
        database: last === first ? database : cursor.nameOf(first),
        name: cursor.nameOf(last),
        start: first.start,
        end: last.end,
      },
    ];
  });
}

function convertOptions(step: TableStep, options: readonly Token[], notes?: Notes): Edit[] {
  const table = `${step.database}.${step.name}`;
  return options.flatMap(({ word }, at) => {
    const removed = REMOVED_OPTIONS.find((words) =>
      words.every((one, next) => options[at + next]?.word === one),
    );
    const afterName = at + (removed?.length ?? 1);
    const valueAt = options[afterName]?.word === '=' ? afterName + 1 : afterName;
    const value = options[valueAt];
    if (value === undefined) return [];
    const setting = step.cursor.nameOf(value).toUpperCase();
    if (removed !== undefined || (word === 'ROW_FORMAT' && /^(?:FIXED|PAGE)$/.test(setting))) {
      notes?.add(`Removed the table option ${removed?.join(' ') ?? `${word}=${setting}`}`, table);
      return removal(options.slice(at, valueAt + 1));
    }
    if (word === 'ENGINE' && REFUSED_ENGINES.test(setting)) {
      step.cursor.refuse(
        `uses the ${setting} engine, which cannot be replicated or converted to ` +
          `InnoDB. Dump with --ignore-table=${table}`,
      );
    }
    if (word !== 'ENGINE' || !CONVERTED_ENGINES.test(setting)) return [];
    notes?.add(`Converted from ${step.cursor.nameOf(value)} to InnoDB`, table);
    return [{ start: value.start, end: value.end, text: 'InnoDB' }];
  });
}
