import {
  type Edit,
  findWords,
  removal,
  splitList,
  type Token,
  unquoted,
} from '../../../common/sql/dump-tokens.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import { SCRATCH_SERVER } from '../errors.ts';
import type { Notes } from '../notes.ts';
import type { TableStep } from './steps.ts';

/*
 * Parses CREATE TABLE and ALTER TABLE, and converts engines and options that cannot be replicated
 * or cloned.
 */

const CONVERTED_ENGINES = /^(?:MYISAM|MEMORY|HEAP|CSV|ARCHIVE|ARIA|ROCKSDB|TOKUDB|NDB|NDBCLUSTER)$/;
/** These engines do not store rows in the table itself, so converting to InnoDB would be wrong. */
const REFUSED_ENGINES = /^(?:MRG_MYISAM|MERGE|FEDERATED|BLACKHOLE)$/;
/**
 * Table options that the import removes, because they refer to files on the source server or apply
 * only to engines other than InnoDB.
 */
const REMOVED_OPTIONS = [
  ['DATA', 'DIRECTORY'],
  ['INDEX', 'DIRECTORY'],
  ['TABLESPACE'],
  ['PAGE_CHECKSUM'],
  ['TRANSACTIONAL'],
];

/** The parent table of a foreign key, and the position of its name in the statement. */
export type Reference = Named & Pick<Edit, 'start' | 'end'>;

/** A CREATE TABLE or ALTER TABLE statement. */
export interface Definition {
  readonly edits: readonly Edit[];
  readonly references: readonly Reference[];
  /** False only if the statement is known not to add a primary key. */
  readonly hasPrimaryKey: boolean;
  /** Whether it may define a generated column, a functional index or a CHECK constraint. */
  readonly hasExpressions: boolean;
  /**
   * An edit that adds an index on the AUTO_INCREMENT column. Unlike MyISAM, InnoDB requires an
   * index that starts with that column.
   */
  readonly counterIndex: Edit | undefined;
  /** The offset of the statement's SELECT or LIKE clause, if it has one. */
  readonly queryStart: number | undefined;
}

const has = (tokens: readonly Token[], words: string): boolean => findWords(tokens, words) !== -1;

const hasExpressions = (tokens: readonly Token[]): boolean =>
  ['AS (', 'CHECK (', '( (', ', ('].some((words) => has(tokens, words));

/** Whether a stored generated column reads a TIMESTAMP column, or converts a Unix time. */
function storesLocalTimes(items: readonly (readonly Token[])[]): boolean {
  const nameOf = (token: Token): string => unquoted(token).toUpperCase();
  const zoned = items.flatMap(([name, type]) =>
    name && type?.word === 'TIMESTAMP' ? nameOf(name) : [],
  );
  return items.some(
    (item) =>
      has(item, 'STORED') &&
      item.some((token) => token.depth > 1 && [...zoned, 'FROM_UNIXTIME'].includes(nameOf(token))),
  );
}

function appendedTo(item: readonly Token[], text: string): Edit {
  const end = item.at(-1)?.end ?? 0;
  return { start: end, end, text };
}

/**
 * Parses CREATE TABLE.
 * @throws Refusal for an unsupported engine
 */
export function readCreate(step: TableStep, notes?: Notes): Definition {
  const all = step.cursor.rest();
  const query = all.find(
    ({ word }, at) => word === 'SELECT' || word === 'TABLE' || (word === 'LIKE' && at < 2),
  );
  const tokens = query === undefined ? all : all.slice(0, all.indexOf(query));
  const closing = tokens.findIndex(({ word, depth }) => word === ')' && depth === 0);
  const list = tokens.slice(1, Math.max(closing, 0));
  const options = tokens.slice(closing + 1);
  const counter = splitList(list, 1).find((item) => has(item, 'AUTO_INCREMENT'))?.[0];
  const listEnd = tokens[closing]?.start ?? 0;
  if (storesLocalTimes(splitList(list, 1)))
    notes?.add(
      "Warning: a dump lacks generated values, so they are computed in its time zone, and can differ from the source's in",
      `${step.database}.${step.name}`,
    );
  return {
    edits: convertOptions(step, options, notes),
    references: referencesIn(step, list),
    hasPrimaryKey: has(list, 'PRIMARY KEY') || query?.word === 'LIKE',
    hasExpressions: hasExpressions(list) || query?.word === 'LIKE',
    counterIndex: counter && { start: listEnd, end: listEnd, text: `, KEY (${counter.text})` },
    queryStart: query?.start,
  };
}

const movesTable = ([verb, object]: readonly Token[]): boolean =>
  /^(?:RENAME|DISCARD|IMPORT|EXCHANGE)$/.test(verb?.word ?? '') &&
  !/^(?:COLUMN|INDEX|KEY)$/.test(object?.word ?? '');

/**
 * Parses ALTER TABLE.
 * @throws Refusal for an unsupported engine or clause
 */
export function readAlter(step: TableStep, notes?: Notes): Definition {
  const tokens = step.cursor.rest();
  const clauses = splitList(tokens, 0);
  if (clauses.some(movesTable))
    step.cursor.refuse(`is not a statement that an import can run. ${SCRATCH_SERVER}`);
  const modified = clauses.find(
    (clause) => clause[0]?.word === 'MODIFY' && has(clause, 'AUTO_INCREMENT'),
  );
  const counter = modified?.[modified[1]?.word === 'COLUMN' ? 2 : 1];
  const options = clauses.filter(
    ([first]) => !/^(?:ADD|MODIFY|CHANGE|RENAME|DROP|ALTER)$/.test(first?.word ?? ''),
  );
  return {
    edits: convertOptions(step, options.flat(), notes),
    references: referencesIn(step, tokens),
    hasPrimaryKey: has(tokens, 'PRIMARY KEY'),
    hasExpressions: hasExpressions(tokens),
    counterIndex: modified && appendedTo(modified, `, ADD KEY (${counter?.text})`),
    queryStart: undefined,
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
          `InnoDB. To import the rest without it, dump with --ignore-table=${table}`,
      );
    }
    if (word !== 'ENGINE' || !CONVERTED_ENGINES.test(setting)) return [];
    notes?.add(`Converted from ${step.cursor.nameOf(value)} to InnoDB`, table);
    return [{ start: value.start, end: value.end, text: 'InnoDB' }];
  });
}
