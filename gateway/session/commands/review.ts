import { definesExpression, namesAnyOf } from '../../decide/schema/accesses.ts';
import { CHECKED_EFFECTS } from '../../decide/schema/effects.ts';
import { numberingIn, type Numbering } from '../../decide/schema/numbering.ts';
import { mayAddFragile } from '../../decide/schema/repeated-updates.ts';
import { onlyDefines, schemasOf, type HiddenSql } from '../../decide/statements/hidden-sql.ts';
import { runsHiddenSql, type Statement } from '../../decide/statements/statement.ts';
import { dynamicOf } from '../../decide/statements/writes.ts';
import { ERRNO } from '../../protocol/constants.ts';
import type { Packets } from '../../protocol/packets.ts';
import type { RecoveryCoordinator } from '../recovery/coordinator.ts';
import { DynamicStatements } from '../state/dynamic-sql.ts';
import type { MemoryTables } from '../state/memory-tables.ts';
import { runInOneOrder } from '../transaction/row-order.ts';
import { refusalForFilling, refusalForVariables } from '../transaction/unlogged-variables.ts';
import { signal, type Command } from './command.ts';

const INDEX_DDL = new Set(['create', 'alter', 'drop', 'rename']);
const mayNeedKey = (names: ReadonlySet<string>): boolean =>
  names.has('spatial') || ((names.has('stored') || names.has('fulltext')) && !names.has('primary'));
const NUMBERS_IN_EVENT = signal(
  ERRNO.notSupported,
  '42000',
  'An event cannot add an AUTO_INCREMENT column, because the members could number the rows differently. Run the ALTER TABLE itself',
);

/**
 * Adds a command's dynamic SQL to its description: what it may write, and whether the gateway must
 * restore `ROW_COUNT()` for it.
 */
function withDynamicSql(command: Command, statement: Statement, hidden: HiddenSql): Command {
  const dynamic = dynamicOf(statement, hidden);
  if (dynamic === undefined) return command;
  const readsCount = hidden.names.has('row_count') && runsHiddenSql(statement);
  const uses = readsCount ? [...statement.uses, 'rowCount' as const] : statement.uses;
  return { ...command, statement: { ...statement, uses, dynamic } };
}

/**
 * Runs a session's statements, or refuses those that could have another result on the replicas.
 * Every check sees the same SQL: a command's text, its stored programs and its dynamic SQL.
 */
export class Review {
  readonly #coordinator: RecoveryCoordinator;
  readonly #memoryTables: MemoryTables;
  readonly #dynamic: DynamicStatements;

  constructor(coordinator: RecoveryCoordinator, memoryTables: MemoryTables) {
    this.#coordinator = coordinator;
    this.#memoryTables = memoryTables;
    this.#dynamic = new DynamicStatements(coordinator);
  }

  /**
   * Serves a command if it needs a check, or the tracking of MEMORY tables.
   * @returns undefined for a common statement, which the caller must pass to the coordinator
   * @throws the same errors as {@link RecoveryCoordinator.serve}
   */
  intercept(command: Command): Promise<Packets> | undefined {
    const { statement } = command;
    if (statement === undefined) return undefined;
    const { context, identity } = this.#coordinator.connector;
    const listing = context.programs.discover(statement, identity.isReadOnly);
    if (listing === undefined) return this.#intercept(command, statement);
    return listing.then(
      () => this.#intercept(command, statement) ?? this.#coordinator.serve(command),
    );
  }

  /**
   * Serves a command that opens a statement's tables without running it, such as COM_STMT_PREPARE.
   * @throws the same errors as {@link RecoveryCoordinator.serve}
   */
  async open(command: Command, statement: Statement): Promise<Packets> {
    const coordinator = this.#coordinator;
    if (!this.#hasOwnValues(statement)) return coordinator.serve(command);
    await this.#updateCatalog(statement);
    const { hidden } = await this.#dynamic.resolve(command, statement);
    return coordinator.serve(
      (await refusalForVariables(coordinator, command, statement, hidden)) ?? command,
    );
  }

  #intercept(command: Command, statement: Statement): Promise<Packets> | undefined {
    const { connector, recorder } = this.#coordinator;
    const { kind } = statement;
    const needsReview =
      kind === 'ddl' ||
      kind === 'other' ||
      this.#hasOwnValues(statement) ||
      connector.context.programs.catalog.may('overrides', statement, recorder.state.schema);
    return needsReview ? this.#review(command, statement) : this.#memoryTables.intercept(command);
  }

  #hasOwnValues({ overrides }: Statement): boolean {
    const { settings } = this.#coordinator.recorder.state.snapshot;
    return overrides !== undefined || settings.unlogged.size > 0;
  }

  /** After DDL, any new view or trigger may lead to a table that depends on the session's values. */
  async #updateCatalog(statement: Statement): Promise<void> {
    const { programs, dependentTables } = this.#coordinator.connector.context;
    const isAfterDdl = programs.listedAt < dependentTables.invalidatedAt;
    if (isAfterDdl && statement.kind !== 'ddl' && this.#hasOwnValues(statement))
      await programs.refresh();
  }

  async #review(sent: Command, statement: Statement): Promise<Packets> {
    const coordinator = this.#coordinator;
    await this.#updateCatalog(statement);
    const { hidden, record } = await this.#dynamic.resolve(sent, statement);
    const command = withDynamicSql(sent, statement, hidden);
    const run = async (): Promise<Packets> => {
      const packets = await (this.#memoryTables.intercept(command, hidden) ??
        coordinator.serve(command));
      record();
      await this.#afterDefinitions(statement, hidden);
      return packets;
    };
    const refusal =
      (await refusalForFilling(coordinator, command, statement, hidden)) ??
      (await refusalForVariables(coordinator, command, statement, hidden));
    if (refusal !== undefined) return coordinator.serve(refusal);
    const numbering = this.#numberingOf(statement, hidden);
    if (numbering === undefined) return run();
    if ((statement.ifSingle ?? statement).defines === 'event')
      return coordinator.serve(NUMBERS_IN_EVENT);
    return runInOneOrder(coordinator, { ...numbering, command, names: hidden.names }, run);
  }

  #numberingOf(statement: Statement, hidden: HiddenSql): Numbering | undefined {
    const { connector, recorder } = this.#coordinator;
    if (connector.identity.isReadOnly || onlyDefines(statement)) return undefined;
    const schemas = schemasOf(statement, recorder.state.schema.toString());
    const own = statement.numberedTables ?? [];
    const runs = runsHiddenSql(statement) || statement.hasDefinition === true;
    const found = runs ? numberingIn(hidden, schemas.slice(0, 1)) : undefined;
    const tables = [...own, ...(found?.tables ?? [])];
    const [isAny, isInAnySchema] = [found?.isAny === true, schemas.length > 1];
    return isAny || tables.length > 0 ? { tables, isAny, isInAnySchema } : undefined;
  }

  /** Updates the cached definitions after a command that may have changed them. */
  async #afterDefinitions(statement: Statement, hidden: HiddenSql): Promise<void> {
    const { connector, recorder } = this.#coordinator;
    const { announcements, dependentTables, programs } = connector.context;
    const { kind, names, hasDefinition, needsAnnouncement } = statement;
    const mayDefine = [statement, hidden, ...hidden.programs].some(
      (sql) => sql.names.has('create') || sql.names.has('table'),
    );
    if (kind === 'ddl' || (kind === 'other' && mayDefine)) dependentTables.invalidate();
    const wrapsProgram =
      hasDefinition === true &&
      CHECKED_EFFECTS.some((effect) =>
        programs.catalog.may(effect, { kind: 'other', names }, recorder.state.schema),
      );
    const addsExpression = mayDefine && definesExpression(hidden);
    if (
      this.#changes('needingKey', mayNeedKey, statement, hidden) ||
      needsAnnouncement === true ||
      wrapsProgram ||
      addsExpression ||
      this.#changes('fragile', mayAddFragile, statement, hidden) ||
      this.#leadsToTable(statement)
    )
      await announcements.announce();
  }

  /**
   * Whether DDL may change one of the lists of tables that replicas cannot always update.
   * @param mayAdd whether DDL with these names may add a table to the list
   */
  #changes(
    list: 'needingKey' | 'fragile',
    mayAdd: (names: ReadonlySet<string>) => boolean,
    statement: Statement,
    hidden: HiddenSql,
  ): boolean {
    if (statement.kind !== 'ddl' && statement.kind !== 'other') return false;
    const { connector, recorder } = this.#coordinator;
    const tables = connector.context.dependentTables.youngerThan(Infinity)?.[list] ?? new Map();
    const schema = recorder.state.schema.toString();
    const commands = [statement, hidden].map(({ names }) => ({ names, schema }));
    return [...commands, ...hidden.programs].some(
      (sql) =>
        !sql.names.isDisjointFrom(INDEX_DDL) && (mayAdd(sql.names) || namesAnyOf(tables, sql)),
    );
  }

  /** Whether DDL may make a dependent table reachable by another name, such as that of a view. */
  #leadsToTable({ kind, names, hasDefinition }: Statement): boolean {
    const { connector, recorder } = this.#coordinator;
    const { dependentTables, programs } = connector.context;
    const renames = kind === 'ddl' && (names.has('rename') || names.has('like'));
    const tables = dependentTables.youngerThan(Infinity)?.tables;
    if (tables === undefined || (!renames && hasDefinition !== true)) return false;
    const schema = recorder.state.schema.toString();
    return [{ names, schema }, ...programs.catalog.reachedBy(names, schema)].some((sql) =>
      namesAnyOf(tables, sql),
    );
  }
}
