import { isProtected, storedName } from '../../../common/mysql/stored-names.ts';
import { DATABASE } from '../../../common/names.ts';
import { type Edit, removal, unquoted } from '../../../common/sql/dump-tokens.ts';
import { textOf } from '../../../common/sql/latin1.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import { CLIENT_COMMAND, Refusal, SCRATCH_SERVER } from '../errors.ts';
import { Cursor } from './cursor.ts';
import type { DumpFile } from './file.ts';
import { quotingOf, SettingsTracker } from './settings.ts';
import { Splitter } from './split.ts';
import { TransactionTracker } from './transaction.ts';

const OBJECT_TYPES = ['FUNCTION', 'PROCEDURE', 'VIEW', 'TRIGGER', 'EVENT'] as const;
export type ObjectType = (typeof OBJECT_TYPES)[number];

/** A classified statement of the dump. Its cursor is positioned after the table or object name. */
export type Step =
  | { readonly kind: 'skip'; readonly note: string; readonly subject?: string }
  | { readonly kind: 'variables' | 'query'; readonly sql: string; readonly cursor: Cursor }
  | DatabaseStep
  | TableStep
  | (Named & { readonly kind: 'drop object'; readonly type: ObjectType })
  | ObjectStep;

export interface DatabaseStep {
  readonly kind: 'create database' | 'alter database' | 'drop database';
  /** Whether the statement has IF EXISTS or IF NOT EXISTS. */
  readonly isConditional: boolean;
  readonly cursor: Cursor;
  readonly database: string;
  readonly options: string;
}

export interface TableStep extends Named {
  readonly kind: 'create' | 'alter' | 'drop' | 'rows' | 'index' | 'truncate';
  readonly isConditional?: boolean;
  readonly cursor: Cursor;
}

export interface ObjectStep extends Named {
  readonly kind: 'object';
  readonly type: ObjectType;
  readonly isConditional: boolean;
  readonly definer: string | undefined;
  /** The edit that puts the DEFINER clause back, after the cursor's edits. */
  readonly definerClause: Edit | undefined;
  readonly cursor: Cursor;
}

/**
 * Statements that are skipped because they do not affect the imported data. The import manages its
 * own transactions and locks.
 */
const IGNORED = [
  'LOCK TABLES',
  'LOCK TABLE',
  'UNLOCK',
  'START TRANSACTION',
  'BEGIN',
  'COMMIT',
  'FLUSH',
  'SET TRANSACTION',
  'SET SESSION TRANSACTION',
  'SHOW',
  'DESCRIBE',
  'DESC',
  'CHECK TABLE',
  'CHECKSUM TABLE',
  'OPTIMIZE',
];

const SKIPPED: Readonly<Record<string, readonly string[]>> = {
  'Skipped replication statements; the operator configures replication': [
    'CHANGE MASTER',
    'CHANGE REPLICATION',
    'START SLAVE',
    'START REPLICA',
    'STOP SLAVE',
    'STOP REPLICA',
  ],
  'Skipped accounts and privileges; create the ones that you need': [
    'CREATE USER',
    'ALTER USER',
    'DROP USER',
    'CREATE ROLE',
    'DROP ROLE',
    'GRANT',
    'REVOKE',
    'SET PASSWORD',
    'SET DEFAULT ROLE',
  ],
  'Skipped tablespaces; each table gets its own file': ['CREATE TABLESPACE', 'CREATE LOGFILE'],
  'Skipped histograms; recreate them with ANALYZE TABLE': ['ANALYZE'],
};

/**
 * Matches the prepared statements with which Percona's mysqldump tests for RocksDB. The import
 * skips them.
 */
const ROCKSDB_PROBE =
  /^\/\*!50(?:112|717) (?:.*@(?:old_)?rocksdb_|EXECUTE s |DEALLOCATE PREPARE s )/;

/** The database that mysqldump or phpMyAdmin names in its first comments. */
function databaseInHeader(head: string): string | undefined {
  // phpMyAdmin translates the word "Database", so accept any label, followed by an ASCII or
  // full-width colon.
  const [, plain, inBackticks] =
    /^-- (?:Host: .* Database: (.+)|[^`\n]*[:：] *`([^`\n]+)`\s*)$/m.exec(textOf(head)) ?? [];
  const name = (plain ?? (head.includes('phpMyAdmin') ? inBackticks : undefined))?.trim() ?? '';
  return name === '' ? undefined : name;
}

/** One pass over a dump. Only the statements that it recognizes ever reach the server. */
export class StepReader {
  readonly #file: DumpFile;
  readonly #fallback: string;
  readonly #lowerCaseNames: boolean;
  readonly #tracker = new SettingsTracker();
  #used: string | undefined;

  /** @param fallback the database to use if the dump does not name one */
  constructor(file: DumpFile, fallback: string, lowerCaseNames = false) {
    this.#lowerCaseNames = lowerCaseNames;
    this.#file = file;
    this.#fallback = fallback;
  }

  /**
   * Whether the dump must end with mysqldump's footer, which restores the session settings. True if
   * the dump starts with the matching header of SET statements. Only a missing footer can reveal
   * that a dump was truncated between two statements.
   */
  get hasFooter(): boolean {
    return this.#tracker.hasHeader;
  }

  /**
   * Yields the steps of the dump in order.
   * @throws Refusal for an unsupported statement or a truncated file
   */
  async *steps(): AsyncGenerator<Step> {
    const splitter = new Splitter(this.#file.text(), () => quotingOf(this.#tracker.current));
    const transaction = new TransactionTracker();
    for await (const text of splitter.statements()) {
      const statement = { ...text, lowerCaseNames: this.#lowerCaseNames };
      const cursor = new Cursor(statement, this.#tracker.current, this.#database);
      transaction.see(cursor);
      for (const step of this.#read(cursor)) yield guarded(step);
    }
    if (!this.#tracker.isClosed) {
      throw new Refusal(
        'The file is truncated: the statements with which a dump ends are missing. ' +
          'Copy or create the dump again.',
      );
    }
    transaction.end(this.#tracker.current.autocommit);
  }

  get #database(): string {
    this.#used ??= storedName(
      databaseInHeader(this.#file.head) ?? this.#fallback,
      this.#lowerCaseNames,
    );
    return this.#used;
  }

  #read(cursor: Cursor): readonly Step[] {
    if (cursor.take('INSERT', 'REPLACE')) {
      while (cursor.take('LOW_PRIORITY', 'DELAYED', 'HIGH_PRIORITY', 'IGNORE', 'INTO'));
      return [this.#table('rows', cursor)];
    }
    if (cursor.peek() === undefined || cursor.take(...IGNORED)) return [];
    if (ROCKSDB_PROBE.test(cursor.statement.sql)) return [];
    for (const [note, beginnings] of Object.entries(SKIPPED))
      if (cursor.take(...beginnings)) return [{ kind: 'skip', note }];
    if (cursor.take('SET')) return this.#set(cursor);
    if (cursor.take('USE')) return this.#use(cursor);
    if (cursor.take('DELETE FROM')) {
      const step = this.#table('truncate', cursor);
      return [cursor.peek() === undefined ? step : queryStep(cursor)];
    }
    if (cursor.take('UPDATE', 'DELETE', 'WITH', 'CALL', 'DO')) return [queryStep(cursor)];
    if (cursor.take('SELECT')) return mayHaveEffect(cursor) ? [queryStep(cursor)] : [];
    return this.#define(cursor);
  }

  #define(cursor: Cursor): readonly Step[] {
    if (cursor.take('DROP DATABASE', 'DROP SCHEMA')) return [databaseStep('drop database', cursor)];
    if (cursor.take('CREATE DATABASE', 'CREATE SCHEMA'))
      return [databaseStep('create database', cursor)];
    if (cursor.take('ALTER DATABASE', 'ALTER SCHEMA'))
      return [databaseStep('alter database', cursor)];
    if (cursor.take('CREATE')) return [this.#create(cursor)];
    if (cursor.take('DROP')) return this.#drop(cursor);
    if (cursor.take('TRUNCATE TABLE', 'TRUNCATE')) return [this.#table('truncate', cursor)];
    if (!cursor.take('ALTER TABLE')) return unsupported(cursor);
    const step = this.#table('alter', cursor);
    return cursor.peek(2) === undefined && cursor.take('DISABLE KEYS', 'ENABLE KEYS') ? [] : [step];
  }

  #table(kind: TableStep['kind'], cursor: Cursor): TableStep {
    return { kind, ...cursor.named(this.#database), cursor };
  }

  #set(cursor: Cursor): readonly Step[] {
    const { forwarded, skipped } = this.#tracker.apply(cursor.statement, cursor.rest());
    return [
      ...skipped.map((subject): Step => ({ kind: 'skip', note: 'Skipped SET', subject })),
      ...forwarded.map((sql): Step => ({ kind: 'variables', sql: `SET ${sql}`, cursor })),
    ];
  }

  #use(cursor: Cursor): readonly Step[] {
    this.#used = cursor.nameOf(cursor.next());
    if (cursor.peek() !== undefined) cursor.refuse('lacks a semicolon after the name. Add it');
    return [];
  }

  #create(cursor: Cursor): Step {
    if (cursor.take('TABLE IF NOT EXISTS'))
      return { ...this.#table('create', cursor), isConditional: true };
    if (cursor.take('TABLE')) return this.#table('create', cursor);
    if (cursor.take('INDEX', 'UNIQUE INDEX', 'FULLTEXT INDEX', 'SPATIAL INDEX'))
      return this.#index(cursor);
    cursor.take('OR REPLACE');
    if (cursor.take('ALGORITHM =')) cursor.next();
    const { definer, definerClause } = takeDefiner(cursor);
    cursor.take('SQL SECURITY DEFINER', 'SQL SECURITY INVOKER');
    cursor.take('JSON RELATIONAL DUALITY', 'JSON DUALITY');
    const type = OBJECT_TYPES.find((one) => cursor.take(one)) ?? unsupported(cursor);
    const isConditional = cursor.take('IF NOT EXISTS') !== undefined;
    return {
      kind: 'object',
      type,
      isConditional,
      definer,
      definerClause,
      ...cursor.named(this.#database),
      cursor,
    };
  }

  #index(cursor: Cursor): Step {
    while (cursor.next().word !== 'ON');
    return this.#table('index', cursor);
  }

  #drop(cursor: Cursor): readonly Step[] {
    if (cursor.take('INDEX')) return [this.#index(cursor)];
    const type = cursor.take('TABLE', 'TABLES')
      ? 'TABLE'
      : (OBJECT_TYPES.find((one) => cursor.take(one)) ?? unsupported(cursor));
    cursor.take('IF EXISTS');
    const steps: Step[] = [];
    do {
      steps.push(
        type === 'TABLE'
          ? this.#table('drop', cursor)
          : { kind: 'drop object', type, ...cursor.named(this.#database) },
      );
    } while (cursor.take(','));
    return steps;
  }
}

const queryStep = (cursor: Cursor): Step => ({ kind: 'query', sql: cursor.statement.sql, cursor });

/** Whether a SELECT assigns a variable or calls a function. */
const mayHaveEffect = (cursor: Cursor): boolean =>
  cursor.rest().some(({ word }) => word === 'INTO' || word === ':=' || word === '(');

/**
 * The import does not search INSERT statements larger than this for subqueries, and so does not
 * rewrite the table names in their subqueries. A statement that needed such a rewrite fails with a
 * privilege error.
 */
const MAX_QUERY_BYTES = 64 * 1024;

/** Whether an INSERT may contain a query or function call rather than only literals. */
export const mayHaveQuery = (sql: string): boolean =>
  /(?:database|schema|row_count)\s*\(|information_schema/i.test(sql) ||
  (sql.length <= MAX_QUERY_BYTES && /\b(?:select|table|duplicate)\b|\.`?\w+`?\(/i.test(sql));

/** Replaces a step that would change MySQL's or holdfast's system tables with a skip and a note. */
function guarded(step: Step): Step {
  if (!('database' in step)) return step;
  if (isProtected(step.database)) {
    const note = 'Skipped system databases, including the accounts in them';
    return { kind: 'skip', note, subject: step.database };
  }
  const isEpoch = step.database === DATABASE && 'name' in step && step.name === 'epoch';
  return isEpoch ? { kind: 'skip', note: "Skipped the operator's table holdfast.epoch" } : step;
}

function databaseStep(kind: DatabaseStep['kind'], cursor: Cursor): Step {
  const isConditional = cursor.take('IF NOT EXISTS', 'IF EXISTS') !== undefined;
  const isUnnamed =
    kind === 'alter database' &&
    /^(?:DEFAULT|CHARACTER|CHARSET|COLLATE)$/.test(cursor.peek()?.word ?? '');
  const database = isUnnamed ? cursor.database : cursor.nameOf(cursor.next());
  const words = cursor.rest().map(unquoted).join(' ');
  if (/ENCRYPTION (?:= )?Y/i.test(words))
    cursor.refuse(
      'needs a keyring, which the members do not have. To store it unencrypted, remove the ENCRYPTION clause',
    );
  if (/READ ONLY (?:= )?1/i.test(words))
    cursor.refuse(
      'would make the database read-only before it is published. Remove the READ ONLY clause',
    );
  const options = words.match(/(?:CHARACTER SET|CHARSET|COLLATE) (?:= )?\w+/gi) ?? [];
  return { kind, database, isConditional, cursor, options: textOf(options.join(' ')) };
}

/** Removes the DEFINER clause from the statement, and returns the account that it names. */
function takeDefiner(cursor: Cursor): Pick<ObjectStep, 'definer' | 'definerClause'> {
  const keyword = cursor.take('DEFINER =');
  if (keyword === undefined) return { definer: undefined, definerClause: undefined };
  const account = [cursor.next()];
  const isEnd = (word = 'SQL'): boolean => ['SQL', 'JSON', ...OBJECT_TYPES].includes(word);
  while (!isEnd(cursor.peek()?.word)) account.push(cursor.next());
  cursor.edits.push(...removal([...keyword, ...account]));
  const start = keyword[0]?.start ?? 0;
  const text = structuredClone(cursor.statement.sql.slice(start, account.at(-1)?.end));
  return {
    definer: account.map((token) => cursor.nameOf(token)).join(''),
    definerClause: { start, end: start, text },
  };
}

function unsupported(cursor: Cursor): never {
  const { sql } = cursor.statement;
  if (/^source\s/i.test(sql))
    cursor.refuse('is a command of the mysql client. Replace it with the contents of that file');
  if (/^(?:system|tee|pager|connect|exit|quit)\b/i.test(sql))
    cursor.refuse(
      `is a command of the mysql client, which an import never runs. ${CLIENT_COMMAND}`,
    );
  if (sql.startsWith('mysqldump:'))
    cursor.refuse('is an error of mysqldump, so the dump is incomplete. Create it again');
  return cursor.refuse(`is not a statement that an import can run. ${SCRATCH_SERVER}`);
}
