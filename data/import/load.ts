import { type Edit, edited } from '../../common/sql/dump-tokens.ts';
import { bytesOf, excerpt } from '../../common/sql/latin1.ts';
import { qualified, quoted } from '../../common/sql/quote.ts';
import type { Named } from '../../common/sql/token-cursor.ts';
import { Cursor } from './dump/cursor.ts';
import type { DumpFile } from './dump/file.ts';
import { readObject, type StoredObject } from './dump/objects.ts';
import { DEFAULT_SETTINGS } from './dump/settings.ts';
import { mayHaveQuery, type Step, StepReader, type TableStep } from './dump/steps.ts';
import { readAlter, readCreate, type Reference } from './dump/tables.ts';
import { IN_PLACE, Refusal, SqlError } from './errors.ts';
import type { DumpSession } from './session.ts';
import { queryEdits, stagedDefinition } from './staged-sql.ts';
import { Transactions } from './transactions.ts';
import { checkWarnings, NO_PARENT, WRONG_ENCODING } from './warnings.ts';
import type { Workspace } from './workspace.ts';

const ER_WRONG_AUTO_KEY = 1075;
const ER_WARN_ALLOWED_PACKET_OVERFLOWED = 1301;
const ER_WRONG_OBJECT = 1347;
/** MySQL error codes for a variable that is unknown, global or read-only, or needs a privilege. */
const NOT_SETTABLE = new Set([1193, 1227, 1229, 1238, 1621]);
/**
 * The MySQL error codes for a statement that needs a table or routine outside the staging databases
 * (the temporary databases that the dump is loaded into). In staging, such an object is either
 * missing or represented by a read-only view.
 */
const OUT_OF_REACH = new Set([1044, 1109, 1142, 1143, 1146, 1288, 1305, 1347, 1370, 1471]);

type ObjectName = Pick<StoredObject, 'type' | 'database' | 'name'>;

function remedyFor({ errno, message }: SqlError): string {
  if (/string value|character string/.test(message)) return ` ${WRONG_ENCODING}.`;
  if (!OUT_OF_REACH.has(errno)) return '';
  return (
    ' An import changes only the tables that the file creates or fills, and runs only those of its routines ' +
    `that have no DDL, PREPARE or ROLLBACK. ${IN_PLACE}.`
  );
}

/** Runs the statements of a dump in the staging databases, in the order of the file. */
export class Loader {
  readonly #session: DumpSession;
  readonly #workspace: Workspace;
  readonly #transactions: Transactions;
  /** The tables with generated columns, functional indexes or CHECK constraints. */
  readonly #computing = new Set<string>();
  readonly #objects: ObjectName[] = [];
  /** The tables whose foreign keys still need validation, keyed by database. */
  readonly unchecked = new Map<string, Set<string>>();
  rows = 0;

  constructor(session: DumpSession, workspace: Workspace) {
    this.#session = session;
    this.#workspace = workspace;
    this.#transactions = new Transactions(session, workspace);
  }

  /**
   * Creates a table for which the dump has only rows.
   * @param definition the output of SHOW CREATE TABLE
   */
  async createLike(table: Named, definition: string): Promise<void> {
    const cursor = new Cursor({ sql: bytesOf(definition), line: 0 }, DEFAULT_SETTINGS);
    cursor.take('CREATE TABLE');
    await this.#run({ kind: 'create', ...cursor.named(table.database), cursor });
  }

  /** @throws Refusal when MySQL rejects a statement or changes a value */
  async load(file: DumpFile, onProgress: () => void): Promise<void> {
    await this.#session.query('SET autocommit = 0');
    const { fallback, lowerCaseNames } = this.#workspace.plan;
    for await (const step of new StepReader(file, fallback, lowerCaseNames).steps()) {
      await this.#run(step);
      onProgress();
    }
    await this.#session.query('COMMIT');
  }

  /**
   * Creates a stored object temporarily, so that later statements can use it. {@link dropObjects}
   * removes it.
   */
  async createObject(object: StoredObject): Promise<void> {
    const { type, database, table, settings } = object;
    const sql = stagedDefinition(object, this.#workspace);
    if (sql === undefined) return;
    await this.#use(database);
    try {
      await this.#session.execute(sql, settings);
      this.dropLater(object);
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      // Skip a view that cannot be created yet: it may depend on objects that the loader cannot
      // access, or that come later in the file. rehearse() validates the view after the load.
      if (type === 'VIEW') return this.#drop(object);
      const isStaged =
        table === undefined || this.#workspace.plan.database(database).tables.has(table);
      if (isStaged || !OUT_OF_REACH.has(error.errno)) throw error;
    }
  }

  /** Registers an object in a staging database for removal by {@link dropObjects}. */
  dropLater(object: ObjectName): void {
    this.#objects.push(object);
  }

  /** Drops the temporary objects, leaving only tables in the staging databases. */
  async dropObjects(): Promise<void> {
    for (const object of this.#objects.splice(0)) await this.#drop(object);
  }

  async #drop({ type, database, name }: Named & { readonly type: string }): Promise<void> {
    if (type === 'EVENT' || !this.#workspace.plan.databases.has(database)) return;
    const sql = `DROP ${type} IF EXISTS ${qualified(this.#workspace.staging(database), name)}`;
    await this.#session.execute(bytesOf(sql), DEFAULT_SETTINGS).catch((error: unknown) => {
      // Ignore the error that DROP VIEW raises when the name belongs to a table.
      if (!(error instanceof SqlError && error.errno === ER_WRONG_OBJECT)) throw error;
    });
  }

  /**
   * Selects the staging copy of a database. If the database is not imported, selects
   * information_schema, so that unqualified names match no user table.
   */
  #use(database: string): Promise<void> {
    const isStaged = this.#workspace.plan.databases.has(database);
    return this.#session.use(isStaged ? this.#workspace.staging(database) : 'information_schema');
  }

  async #run(step: Step): Promise<void> {
    try {
      await this.#dispatch(step);
    } catch (cause) {
      if (!(cause instanceof SqlError && 'cursor' in step)) throw cause;
      const { sql, line } = step.cursor.statement;
      const { databases, notes } = this.#workspace.plan;
      if (step.kind === 'variables' && NOT_SETTABLE.has(cause.errno))
        return notes.add('Skipped what MySQL does not allow an application', excerpt(step.sql));
      const reason = cause.message.replaceAll(
        /holdfast_import_\w+_new_(\d+)/g,
        (_, index: string) => [...databases.keys()][Number(index)] ?? '',
      );
      throw new Refusal(`Line ${line}: "${excerpt(sql)}" failed: ${reason}${remedyFor(cause)}`, {
        cause,
      });
    }
  }

  async #dispatch(step: Step): Promise<void> {
    if (this.#computing.size > 0) await this.#transactions.before(step);
    switch (step.kind) {
      case 'skip':
      case 'create database':
      case 'drop database':
        return;
      case 'alter database':
        // In a restore, it only tells the collation under which the next object was created.
        if (step.options !== '' && !this.#workspace.plan.isRestore)
          await this.#session.query(
            `ALTER DATABASE ${this.#workspace.staging(step.database)} ${step.options}`,
          );
        return;
      case 'variables':
      case 'query':
        return this.#query(step.cursor, step.sql);
      case 'object':
        return this.createObject(readObject(step));
      case 'drop object':
      case 'drop':
        return this.#drop({ type: 'TABLE', ...step });
      case 'create':
      case 'alter':
        return this.#define(step);
      case 'rows':
        return this.#insert(step);
      case 'index':
      case 'truncate':
        await this.#execute(step, [], /^[^a-z]*DELETE/i.test(step.cursor.statement.sql));
    }
  }

  async #query(cursor: Cursor, sql: string): Promise<void> {
    await this.#use(cursor.database);
    const { warningStatus } = await this.#session.execute(
      edited(sql, queryEdits(cursor, sql, this.#workspace)),
      cursor.settings,
    );
    const warnings = warningStatus > 0 ? await this.#session.query('SHOW WARNINGS') : [];
    if (warnings.some(([, code]) => Number(code) === ER_WARN_ALLOWED_PACKET_OVERFLOWED))
      cursor.refuse('builds a value larger than max_allowed_packet. Raise that in mysql.config');
    await this.#transactions.after(sql);
  }

  async #define(step: TableStep): Promise<void> {
    const { kind, database, name, cursor } = step;
    const { plan } = this.#workspace;
    // Skip the placeholder table that a dump creates for each view, because the placeholder can
    // exceed MySQL's row size limit.
    if (plan.database(database).objects.has(`VIEW ${name}`)) return;
    const { edits, references, counterIndex, queryStart, hasExpressions } = (
      kind === 'create' ? readCreate : readAlter
    )(step);
    if (hasExpressions) this.#computing.add(qualified(database, name));
    const all = [
      ...edits,
      ...references.map((reference) => ({ ...reference, text: bytesOf(this.#parent(reference)) })),
      ...(queryStart === undefined ? [] : this.#queryEdits(cursor, queryStart)),
    ];
    if (kind === 'alter' && references.length > 0 && cursor.settings.foreign_key_checks === 'on')
      this.#checkLater(step);
    await this.#execute(step, all, false).catch((error: unknown) => {
      if (!(error instanceof SqlError && error.errno === ER_WRONG_AUTO_KEY && counterIndex))
        throw error;
      plan.notes.add(
        'Added the index that InnoDB needs on an AUTO_INCREMENT column, which now counts across all rows',
        `${database}.${name}`,
      );
      return this.#execute(step, [...all, counterIndex], false);
    });
  }

  async #insert(step: TableStep): Promise<void> {
    const { cursor } = step;
    const { sql } = cursor.statement;
    const edits = mayHaveQuery(sql) ? this.#queryEdits(cursor, cursor.nameStart) : [];
    this.rows += await this.#execute(step, edits, true).catch((error: unknown) => {
      if (!(error instanceof SqlError && NO_PARENT.has(error.errno))) throw error;
      // A dump with its tables in alphabetical order can insert child rows before their parents.
      // Retry without foreign key checks, and validate the keys later. Validate all tables, because
      // a trigger may also write unchecked rows to other tables.
      for (const { source, tables } of this.#workspace.plan.databases.values())
        for (const name of tables.keys()) this.#checkLater({ database: source, name });
      return this.#execute(step, edits, false);
    });
    await this.#transactions.after(sql);
  }

  /**
   * Runs a statement against the staging copy of its table.
   * @param checksKeys whether to honor the dump's `foreign_key_checks`; if false, the checks are
   * off
   * @returns the number of affected rows
   */
  async #execute(step: TableStep, more: readonly Edit[], checksKeys: boolean): Promise<number> {
    const { statement, settings, edits, database, nameStart: start } = step.cursor;
    const qualifier = {
      start,
      end: start,
      text: ` ${quoted(this.#workspace.staging(step.database))}.`,
    };
    await this.#use(database);
    const { affectedRows, warningStatus } = await this.#session.execute(
      edited(statement.sql, [...edits, qualifier, ...more]),
      checksKeys ? settings : { ...settings, foreign_key_checks: 'off' },
    );
    // A restore has the stored values, so a warning is about an expression, as it was for the original write.
    const isExpected =
      this.#workspace.plan.isRestore && this.#computing.has(qualified(step.database, step.name));
    if (warningStatus > 0 && !isExpected) await checkWarnings(this.#session, this.#workspace, step);
    return affectedRows;
  }

  #queryEdits(cursor: Cursor, from: number): readonly Edit[] {
    return queryEdits(cursor, cursor.statement.sql, this.#workspace).filter(
      ({ start }) => start > from,
    );
  }

  #checkLater({ database, name }: Named): void {
    this.unchecked.set(database, (this.unchecked.get(database) ?? new Set<string>()).add(name));
  }

  /**
   * Returns the name to use for a foreign key's parent table. If the parent is also being imported,
   * this is its name in the staging database: MySQL updates the foreign key when RENAME TABLE moves
   * the parent. Otherwise this is the parent's final name.
   */
  #parent({ database, name }: Reference): string {
    const planned = this.#workspace.plan.databases.get(database);
    const isStaged = planned?.tables.has(name) === true;
    const parent = isStaged ? this.#workspace.staging(database) : (planned?.target ?? database);
    return qualified(parent, name);
  }
}
