import type { Dialect } from '../../../common/sql/tokenizer.ts';
import type { AnalyzedProgram } from '../../decide/schema/programs.ts';
import { onlyDefines, type HiddenSql } from '../../decide/statements/hidden-sql.ts';
import type { Statement } from '../../decide/statements/statement.ts';
import { COM, ERRNO, HEADER } from '../../protocol/constants.ts';
import type { Packets } from '../../protocol/packets.ts';
import {
  emptiesFirst,
  hasMemoryTable,
  substitutedIn,
  withTemporaryEngine,
} from '../../rewrite/temporary-engine.ts';
import { signal, type Command } from '../commands/command.ts';
import type { RecoveryCoordinator } from '../recovery/coordinator.ts';

const MAX_TABLES = 1000;
const ROLLED_BACK = signal(
  ERRNO.notSupported,
  '42000',
  'This temporary MEMORY table is InnoDB here, so errors and rollbacks undo changes. Drop or truncate it, or declare it as InnoDB',
);
const CAUGHT = signal(
  ERRNO.notSupported,
  '42000',
  'Temporary MEMORY tables are InnoDB here, so an error that a handler catches would undo changes. Declare the table as InnoDB',
);

/**
 * The state of a MEMORY table that is emulated with InnoDB.
 * - `written`: the open transaction has changed the table.
 * - `undone`: a rollback may have removed changes that a MEMORY table would have kept.
 */
type Condition = 'committed' | 'written' | 'undone';

/**
 * Tracks a session's temporary tables that the client declared as MEMORY, but that the gateway
 * created with InnoDB. A rollback undoes changes to an InnoDB table, but applications expect a
 * MEMORY table to keep them. The gateway therefore refuses statements on a table that a rollback
 * may have changed.
 */
export class MemoryTables {
  readonly #coordinator: RecoveryCoordinator;
  readonly #tables = new Map<string, Condition>();
  readonly #createdBy = new WeakMap<Statement['names'], readonly string[]>();

  constructor(coordinator: RecoveryCoordinator) {
    this.#coordinator = coordinator;
  }

  /**
   * Replaces the MEMORY engine of temporary tables with InnoDB, in a query or in a statement being
   * prepared. Remembers the affected tables.
   */
  substitute(sent: Buffer, statement: Statement, dialect: Dialect): Buffer {
    if (this.#tables.size >= MAX_TABLES) return sent;
    const { packet, tables } = withTemporaryEngine(sent, statement, dialect);
    if (tables.length > 0 && (statement.ifSingle ?? statement).defines === undefined)
      this.#createdBy.set(statement.names, tables);
    return packet;
  }

  /**
   * Serves a command that may affect tables that were declared as MEMORY, and tracks its effect.
   * @param hidden the command's hidden SQL, if it may have dynamic SQL or define a program
   * @returns undefined for any other command
   */
  intercept(command: Command, hidden?: HiddenSql): Promise<Packets> | undefined {
    const { statement } = command;
    const { connector, recorder } = this.#coordinator;
    const isTracked =
      statement !== undefined &&
      (this.#tables.size > 0 ||
        this.#createdBy.has(statement.names) ||
        (hidden?.programs.some(({ effects }) => effects.has('temporary')) ??
          connector.context.programs.catalog.may('temporary', statement, recorder.state.schema)));
    return isTracked ? this.#tracked(command, statement, hidden) : undefined;
  }

  async #tracked(command: Command, statement: Statement, hidden?: HiddenSql): Promise<Packets> {
    if (onlyDefines(statement)) return this.#coordinator.serve(command);
    const tables = this.#tables;
    const { kind } = statement;
    const programs = kind === 'ddl' ? [] : (hidden?.programs ?? this.#programsOf(statement));
    const inner = [...programs, ...(hidden ? [hidden] : [])];
    const mentions = (name: string): boolean =>
      [statement, ...inner].some(({ names }) => names.has(name));
    this.#addTables(statement, programs);
    const used = [...tables.keys()].filter((name) => mentions(name) || mentions('execute'));
    const verb = emptyingVerb(command.packet, statement);
    const isUndone = (name: string): boolean =>
      tables.get(name) === 'undone' || mentions('rollback') || mentions('rename');
    // The gateway does not see an error that a handler catches.
    const catches = programs.some(({ effects }) => effects.has('catches'));
    const isUsedInside = inner.some(
      ({ names }) => names.has('execute') || used.some((name) => names.has(name)),
    );
    const isExposed = (used.length > 0 && isUsedInside) || programs.some(hasMemoryTable);
    if (catches && verb === undefined && isExposed) return this.#refuse(CAUGHT);
    if (verb === undefined && kind !== 'rollback' && used.some(isUndone))
      return this.#refuse(ROLLED_BACK);

    const packets = await this.#coordinator.serve(command);
    const last = packets.payloads().at(-1);
    const errno = last?.[0] === HEADER.error ? last.readUInt16LE(1) : undefined;
    for (const name of kind === 'read' && programs.length === 0 ? [] : used) {
      // After a failed write, mark the table as `undone`, as after a rollback. The table really
      // uses InnoDB, which undoes the whole statement. The MEMORY table that the client declared
      // would have kept the rows written before the error.
      if (verb === undefined) tables.set(name, errno === undefined ? 'written' : 'undone');
      else if (errno !== undefined) break;
      else if (verb === 'drop') tables.delete(name);
      else tables.set(name, 'committed');
    }
    this.#settle(mentions('rollback'), errno);
    return packets;
  }

  #refuse(refusal: Command): Promise<Packets> {
    if (this.#coordinator.recorder.state.pin === undefined) this.#tables.clear();
    return this.#coordinator.serve(refusal);
  }

  #programsOf({ names }: Statement): readonly AnalyzedProgram[] {
    const { connector, recorder } = this.#coordinator;
    const { catalog } = connector.context.programs;
    return catalog.reachedBy(names, recorder.state.schema.toString());
  }

  #addTables(statement: Statement, programs: readonly AnalyzedProgram[]): void {
    const tables = this.#tables;
    for (const name of this.#createdBy.get(statement.names) ?? [])
      tables.set(name, tables.get(name) ?? 'committed');
    for (const program of programs)
      for (const name of substitutedIn(program))
        if (!tables.has(name) || emptiesFirst(program, name)) tables.set(name, 'committed');
  }

  /** Records the end of a transaction, or a rollback to a savepoint. */
  #settle(hasRollback: boolean, errno: number | undefined): void {
    const { isInTransaction, pin } = this.#coordinator.recorder.state;
    // Forget all tables if the session has no `pin` (a reason why it cannot move to another
    // member). Any temporary table would set `pin`, so the session has no temporary tables left.
    if (pin === undefined) this.#tables.clear();
    const isRolledBack = hasRollback || (errno !== undefined && !isInTransaction);
    if (!isRolledBack && isInTransaction) return;
    for (const [name, condition] of this.#tables)
      if (condition === 'written') this.#tables.set(name, isRolledBack ? 'undone' : 'committed');
  }
}

/**
 * Recognizes a single `DROP TABLE` or `TRUNCATE` statement. These have the same outcome with MEMORY
 * and InnoDB.
 */
function emptyingVerb(packet: Buffer, { names }: Statement): 'drop' | 'truncate' | undefined {
  const [verb] = names;
  if (verb !== 'truncate' && !(verb === 'drop' && names.has('table'))) return undefined;
  return packet[0] === COM.query && /;\s*[^\s;]/.test(packet.toString('latin1')) ? undefined : verb;
}
