import { type Edit, edited } from '../../common/sql/dump-tokens.ts';
import { literal, qualified, quoted } from '../../common/sql/quote.ts';
import { isBookkeeping, refuseCollisions } from './collisions.ts';
import { onTable, requalified, type StoredObject } from './dump/objects.ts';
import { Refusal, SqlError } from './errors.ts';
import { isReplaceable } from './plan.ts';
import { databaseOf } from './rehearse.ts';
import type { DumpSession } from './session.ts';
import type { Workspace } from './workspace.ts';

/** MySQL's errors for an existing view, routine, trigger or event. */
const ALREADY_EXISTS = new Set([1050, 1304, 1359, 1537]);

/** A table that is not in its place yet. */
interface Move {
  readonly name: string;
  /** Its database in the dump. */
  readonly source: string;
  /** Where it is: in its staging database, or under a temporary name in its target database. */
  from: readonly [database: string, name: string];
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
  /** The triggers that move into place with their tables. */
  readonly #attached = new Set<StoredObject>();
  /** The target databases that did not exist before. */
  readonly #created = new Set<string>();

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
    const isReplacing = moves.some(({ replaced }) => replaced !== undefined);
    if (this.#workspace.plan.isRestore)
      refuseCollisions(
        moves.flatMap(({ replaced, target, name }) => (replaced ? `table ${target}.${name}` : [])),
      );
    if (isReplacing) await this.#lock(session, moves);
    this.hasBegun ||= isReplacing;
    await this.#dropTriggers(session, moves);
    if (!isReplacing) for (const move of moves) await this.#attachTriggers(session, move);
    this.hasBegun = true;
    if (moves.length > 0) await this.#rename(session, moves);
    // Create the triggers of replaced tables before UNLOCK TABLES, so that no application can write
    // to a table that lacks its triggers.
    const locked = new Set(isReplacing ? moves.flatMap((move) => this.#triggersOf(move)) : []);
    for (const object of locked) await this.#create(session, object);
    await session.query('UNLOCK TABLES');
    for (const object of this.#objects)
      if (!locked.has(object) && !this.#attached.has(object)) await this.#create(session, object);
  }

  #triggersOf({ source, name }: Move): readonly StoredObject[] {
    return this.#objects.filter(({ database, table }) => table === name && database === source);
  }

  /**
   * Gives a new table its triggers under a temporary name, so that it appears complete even if this
   * process is killed. A table with triggers can be renamed only within its database.
   */
  async #attachTriggers(session: DumpSession, move: Move): Promise<void> {
    const triggers = this.#triggersOf(move);
    if (triggers.length === 0) return;
    const name = this.#workspace.arriving(move.source, move.name);
    if (move.from[0] !== move.target)
      await session.query(
        `RENAME TABLE ${qualified(...move.from)} TO ${qualified(move.target, name)}`,
      );
    move.from = [move.target, name];
    for (const trigger of triggers) {
      await this.#define(session, onTable(trigger, name));
      this.#attached.add(trigger);
    }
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
      if (found === undefined) this.#created.add(target);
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
      const present = await namesIn(
        `SELECT table_name FROM information_schema.tables WHERE table_schema = ${literal(target)}`,
      );
      for (const [name, table] of tables) {
        const arriving = staged.has(name) ? '' : this.#workspace.arriving(source, name);
        const isGone = !staged.has(name) && !present.has(arriving);
        if (isGone && this.hasBegun) continue;
        if (isGone)
          throw new Refusal(
            `MySQL stores the table ${name} under another name. Write it in lower case.`,
          );
        moves.push({
          name,
          source,
          from: staged.has(name) ? [staging, name] : [target, arriving],
          target,
          replaced: present.has(name) ? this.#workspace.replaced(source) : undefined,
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
    const waiting = moves.filter(({ from, target }) => from[0] !== target);
    for (const [staging, group] of Map.groupBy(waiting, ({ from }) => from[0])) {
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
    // The RENAME of a dropped parent's successor adopts its children, which must be locked too.
    const keys =
      await session.query(`SELECT constraint_schema, table_name, unique_constraint_schema,
      referenced_table_name FROM information_schema.referential_constraints`);
    const arrivals = new Set(moves.map(({ target, name }) => qualified(target, name)));
    const tables = new Set([
      ...moves.map(({ from }) => qualified(...from)),
      ...replaced.map(({ target, name }) => qualified(target, name)),
      ...keys.flatMap(([database = '', child = '', parentDatabase = '', parent = '']) =>
        arrivals.has(qualified(parentDatabase, parent)) ? qualified(database, child) : [],
      ),
    ]);
    await session.query(`LOCK TABLES ${[...tables].map((table) => `${table} WRITE`).join(', ')}`);
    for (const { target, name } of replaced.filter((move) => !move.mayOverwrite)) {
      const rows = await session.query(`SELECT 1 FROM ${qualified(target, name)} LIMIT 1`);
      if (rows.length > 0 && !isBookkeeping(target, name))
        refuseCollisions([`table ${target}.${name}`]);
    }
  }

  /** RENAME TABLE cannot move a table with triggers to another database. */
  async #dropTriggers(session: DumpSession, moves: readonly Move[]): Promise<void> {
    const moved = new Set(
      moves.flatMap(({ from, target, name, replaced }) => [
        qualified(...from),
        ...(replaced === undefined ? [] : [qualified(target, name)]),
      ]),
    );
    const triggers = await session.query(`SELECT trigger_schema, event_object_table, trigger_name
      FROM information_schema.triggers`);
    for (const [database = '', table = '', trigger = ''] of triggers)
      if (moved.has(qualified(database, table)))
        await session.query(`DROP TRIGGER ${qualified(database, trigger)}`);
    for (const trigger of moves.flatMap((move) => this.#triggersOf(move)))
      this.#attached.delete(trigger);
  }

  async #rename(session: DumpSession, moves: readonly Move[]): Promise<void> {
    const renames = [
      ...moves.flatMap(({ name, target, replaced }) =>
        replaced === undefined ? [] : `${qualified(target, name)} TO ${qualified(replaced, name)}`,
      ),
      ...moves.map(
        ({ name, from, target }) => `${qualified(...from)} TO ${qualified(target, name)}`,
      ),
    ];
    await session.query(`RENAME TABLE ${renames.join(', ')}`);
  }

  async #create(session: DumpSession, object: StoredObject): Promise<void> {
    await session.use(this.#workspace.plan.database(object.database).target);
    const { isRestore } = this.#workspace.plan;
    if (!isRestore) await session.query(`DROP ${object.type} IF EXISTS ${quoted(object.name)}`);
    await this.#define(session, object).catch((error: unknown) => {
      if (!(isRestore && error instanceof SqlError && ALREADY_EXISTS.has(error.errno))) throw error;
    });
  }

  /** The account of an earlier import is dropped once it owns nothing, so a new one replaces it. */
  #definerOf({ definerClause }: StoredObject): readonly Edit[] {
    if (definerClause === undefined) return [];
    const text = definerClause.text.replace(/holdfast_definer_[0-9a-f]{12}/, this.#workspace.owner);
    return [{ ...definerClause, text }];
  }

  /**
   * Returns the database's collation and the one to create an object under, if they differ. Changing
   * it locks all tables of the database, so a database that is in use is left alone.
   */
  async #collationsFor(session: DumpSession, object: StoredObject): Promise<readonly string[]> {
    const { plan } = this.#workspace;
    const { collation, database, name } = object;
    if (collation === undefined) return [];
    const [[current = ''] = []] = await session.query('SELECT @@collation_database');
    if (current === collation) return [];
    if (this.#created.has(plan.database(database).target)) return [current, collation];
    plan.notes.add(
      `Warning: text variables without their own character set now have the database's collation ${current} instead of ${collation} in`,
      name,
    );
    return [];
  }

  async #define(session: DumpSession, object: StoredObject): Promise<void> {
    const { plan } = this.#workspace;
    const { type, database, settings } = object;
    await session.use(plan.database(database).target);
    const sql = requalified(object, (name) => databaseOf(plan, name)?.target);
    const edits = this.#definerOf(object);
    const [current, collation] = await this.#collationsFor(session, object);
    // MySQL discards a new event whose time has passed, so a restore turns the session's clock back.
    const isBackdated = plan.isRestore && type === 'EVENT';
    if (isBackdated) await session.query('SET timestamp = 1');
    if (current !== collation) await session.query(`ALTER DATABASE COLLATE ${collation}`);
    try {
      await session.execute(edited(sql, edits), settings);
    } finally {
      if (current !== collation) await session.query(`ALTER DATABASE COLLATE ${current}`);
      if (isBackdated) await session.query('SET timestamp = DEFAULT');
    }
  }
}
