import { literal, qualified, quoted } from '../common/sql/quote.ts';
import { requalified, type StoredObject } from './dump/objects.ts';
import { Refusal } from './errors.ts';
import { isBookkeeping, refuseCollisions } from './existing.ts';
import { isReplaceable } from './plan.ts';
import { databaseOf } from './rehearse.ts';
import type { DumpSession } from './session.ts';
import type { Workspace } from './workspace.ts';

/** A table that is still in its staging database. */
interface Move {
  readonly name: string;
  readonly staging: string;
  readonly target: string;
  /**
   * The database to which an existing table with the same name is moved. Undefined if no such table
   * exists.
   */
  readonly replaced: string | undefined;
  /** Whether the existing table may be replaced even if it has rows. */
  readonly mayOverwrite: boolean;
}

/**
 * Moves the tables from the staging databases to their final databases with one atomic RENAME
 * TABLE, and creates the stored objects, such as views and triggers. After a failover, publishing
 * runs again and skips the completed steps.
 */
export class Publisher {
  /** Whether anything outside the staging databases may have changed. */
  hasBegun = false;
  readonly #workspace: Workspace;
  readonly #objects: readonly StoredObject[];
  readonly #replace: boolean;

  /** @param objects the stored objects, in the creation order that rehearse() found */
  constructor(workspace: Workspace, objects: readonly StoredObject[], replace: boolean) {
    this.#workspace = workspace;
    this.#objects = objects;
    this.#replace = replace;
  }

  async publish(session: DumpSession): Promise<void> {
    const moves = await this.#moves(session);
    await this.#checkStaged(session, moves);
    await this.#createDatabases(session);
    if (moves.length > 0) await this.#lock(session, moves);
    this.hasBegun = true;
    if (moves.length > 0) await this.#rename(session, moves);
    // Create the triggers of the moved tables before UNLOCK TABLES, so that no application can
    // write to a table that lacks its triggers.
    const isLocked = ({ database, table }: StoredObject): boolean =>
      moves.some(
        ({ staging, name }) => name === table && staging === this.#workspace.staging(database),
      );
    for (const object of this.#objects.filter(isLocked)) await this.#create(session, object);
    await session.query('UNLOCK TABLES');
    for (const object of this.#objects) if (!isLocked(object)) await this.#create(session, object);
  }

  /**
   * Creates or alters each target database to match the final collation of its staging database.
   */
  async #createDatabases(session: DumpSession): Promise<void> {
    const collationOf = async (name: string): Promise<string | undefined> => {
      const [row] =
        await session.query(`SELECT default_collation_name FROM information_schema.schemata
        WHERE schema_name = ${literal(name)}`);
      return row?.[0];
    };
    for (const { source, target } of this.#workspace.plan.databases.values()) {
      const found = await collationOf(target);
      const wanted = await collationOf(this.#workspace.staging(source));
      const verb = found === undefined ? 'CREATE DATABASE IF NOT EXISTS' : 'ALTER DATABASE';
      if (found !== wanted) await session.query(`${verb} ${quoted(target)} COLLATE '${wanted}'`);
    }
  }

  async #moves(session: DumpSession): Promise<readonly Move[]> {
    const namesIn = async (sql: string): Promise<ReadonlySet<string | undefined>> =>
      new Set((await session.query(sql)).map(([name]) => name));
    const moves: Move[] = [];
    for (const { source, target, tables } of this.#workspace.plan.databases.values()) {
      const staging = this.#workspace.staging(source);
      // Fails if another import has removed the staging database in the meantime.
      const staged = await namesIn(`SHOW TABLES FROM ${staging}`);
      const missing = tables.keys().find((name) => !staged.has(name));
      if (missing !== undefined && !this.hasBegun)
        throw new Refusal(
          `MySQL stores the table ${missing} under another name. Write it in lower case.`,
        );
      const present = await namesIn(
        `SELECT table_name FROM information_schema.tables WHERE table_schema = ${literal(target)}`,
      );
      for (const [name, table] of tables.entries().filter(([one]) => staged.has(one))) {
        const replaced = present.has(name) ? this.#workspace.replaced(source) : undefined;
        moves.push({
          name,
          staging,
          target,
          replaced,
          mayOverwrite: this.#replace && isReplaceable(table),
        });
      }
    }
    return moves;
  }

  /** Rejects duplicate constraint names, which would make the RENAME fail. */
  async #checkStaged(session: DumpSession, moves: readonly Move[]): Promise<void> {
    const constraintsIn = (database: string): Promise<readonly (readonly string[])[]> =>
      session.query(`SELECT table_name, constraint_type, LOWER(constraint_name)
        FROM information_schema.table_constraints WHERE constraint_schema = ${literal(database)}`);
    for (const [staging, group] of Map.groupBy(moves, (move) => move.staging)) {
      const target = group[0]?.target ?? '';
      const names = new Set(group.map(({ name }) => name));
      const staged = (await constraintsIn(staging)).filter(([table = '']) => names.has(table));
      const taken = new Set(staged.map(([, type, name]) => `${type} ${name}`));
      for (const [table = '', type = '', name] of await constraintsIn(target)) {
        if (names.has(table) || !/^[FC]/.test(type) || !taken.has(`${type} ${name}`)) continue;
        throw new Refusal(
          `The dump has a constraint ${name}, and so has the existing table ` +
            `${target}.${table}. Rename one of them, or import with --database NAME.`,
        );
      }
    }
  }

  /**
   * Locks the imported tables and the existing tables that they will replace. Then refuses the
   * import if it would overwrite rows without permission: a table that was empty when the import
   * began may have received rows since.
   */
  async #lock(session: DumpSession, moves: readonly Move[]): Promise<void> {
    const replaced = moves.filter((move) => move.replaced !== undefined);
    const tables = [
      ...moves.map(({ staging, name }) => qualified(staging, name)),
      ...replaced.map(({ target, name }) => qualified(target, name)),
    ];
    await session.query(`LOCK TABLES ${tables.map((table) => `${table} WRITE`).join(', ')}`);
    for (const { target, name } of replaced.filter((move) => !move.mayOverwrite)) {
      const rows = await session.query(`SELECT 1 FROM ${qualified(target, name)} LIMIT 1`);
      if (rows.length > 0 && !isBookkeeping(target, name))
        refuseCollisions([`table ${target}.${name}`]);
    }
  }

  async #rename(session: DumpSession, moves: readonly Move[]): Promise<void> {
    // Drop the triggers first, because RENAME TABLE cannot move a table with triggers to another
    // database.
    const triggers = await session.query(`SELECT trigger_schema, event_object_table, trigger_name
      FROM information_schema.triggers`);
    for (const [database = '', table, trigger = ''] of triggers) {
      const isMoved = moves.some(
        ({ staging, target, name }) => name === table && [staging, target].includes(database),
      );
      if (isMoved) await session.query(`DROP TRIGGER ${qualified(database, trigger)}`);
    }
    const renames = [
      ...moves.flatMap(({ name, target, replaced }) =>
        replaced === undefined ? [] : `${qualified(target, name)} TO ${qualified(replaced, name)}`,
      ),
      ...moves.map(
        ({ name, staging, target }) => `${qualified(staging, name)} TO ${qualified(target, name)}`,
      ),
    ];
    await session.query(`RENAME TABLE ${renames.join(', ')}`);
  }

  async #create(session: DumpSession, object: StoredObject): Promise<void> {
    const { plan } = this.#workspace;
    await session.use(plan.database(object.database).target);
    await session.query(`DROP ${object.type} IF EXISTS ${quoted(object.name)}`);
    const sql = requalified(object, (name) => databaseOf(plan, name)?.target);
    await session.execute(sql, object.settings);
  }
}
