import type { AnalyzedProgram } from '../../decide/schema/programs.ts';
import {
  combined,
  definedBy,
  hiddenSqlOf,
  MAX_TEXT_BYTES,
  NO_DYNAMIC_SQL,
  onlyDefines,
  schemasOf,
  textOfBody,
  textOfSql,
  type DynamicSql,
  type HiddenSql,
} from '../../decide/statements/hidden-sql.ts';
import type { Statement } from '../../decide/statements/statement.ts';
import { SessionEnded } from '../../errors.ts';
import { stringParameters } from '../../protocol/parameters.ts';
import { sqlOf, type Command } from '../commands/command.ts';
import type { RecoveryCoordinator } from '../recovery/coordinator.ts';
import { textOfVariable } from './inventory.ts';
import { selectBytes } from './select.ts';

const USER_VARIABLE = /(?<!@)@[`'"]?([\w$.]+)/g;
/** The key of the statements that a procedure has prepared, and left for a later command. */
const OF_PROCEDURE = '';

export interface Resolution {
  readonly hidden: HiddenSql;
  /** Records the statements that the command has prepared. Call this after it has run. */
  readonly record: () => void;
}

/** Finds the stored programs and the dynamic SQL that a session's commands may run. */
export class DynamicStatements {
  readonly #coordinator: RecoveryCoordinator;
  readonly #prepared = new Map<string, DynamicSql>();

  constructor(coordinator: RecoveryCoordinator) {
    this.#coordinator = coordinator;
  }

  /** @throws SessionEnded, ConnectionLost, ServerError */
  async resolve(command: Command, statement: Statement): Promise<Resolution> {
    const { connector, recorder } = this.#coordinator;
    const { catalog } = connector.context.programs;
    const schema = recorder.state.schema.toString();
    const schemas = schemasOf(statement, schema);
    if (onlyDefines(statement))
      return { hidden: hiddenSqlOf(NO_DYNAMIC_SQL, [], catalog, []), record: () => undefined };
    const isQuery = statement.isQuery === true && statement.kind === 'read';
    const runsTriggers =
      statement.kind === 'ddl'
        ? statement.defines === 'event'
        : !isQuery || catalog.writesFor(statement, recorder.state.schema);
    const direct = [
      ...definedBy(statement, sqlOf(command), schema),
      ...schemas.flatMap((one) => catalog.reachedBy(statement.names, one, runsTriggers)),
    ];
    const earlier = this.#executedBy(statement, direct);
    const { programs } = hiddenSqlOf(earlier, direct, catalog, schemas);
    const fresh = await this.#preparedBy(command, statement, programs, earlier);
    const hidden = hiddenSqlOf(combined([earlier, fresh]), direct, catalog, schemas);
    return { hidden, record: () => this.#record(statement, programs, fresh) };
  }

  /** The statements from earlier commands that a command may execute. */
  #executedBy(statement: Statement, programs: readonly AnalyzedProgram[]): DynamicSql {
    if (statement.kind !== 'other') return NO_DYNAMIC_SQL;
    const executors = [statement, ...programs].filter(({ names }) => names.has('execute'));
    return combined(
      [...this.#prepared]
        .filter(([key]) =>
          executors.some(({ names }) => names.has(key === OF_PROCEDURE ? 'execute' : key)),
        )
        .map(([, sql]) => sql),
    );
  }

  /** Everything from which a command may take the text of a `PREPARE`. */
  async #preparedBy(
    command: Command,
    statement: Statement,
    programs: readonly AnalyzedProgram[],
    earlier: DynamicSql,
  ): Promise<DynamicSql> {
    const isNamed = statement.preparations?.values().some((isOpen) => isOpen) === true;
    const [verb] = statement.names;
    const isInProgram = programs.some(
      ({ kind, names }) => kind === 'procedure' && names.has('prepare'),
    );
    const sql = textOfSql(sqlOf(command));
    const isSingle = !/;\s*[^\s;]/.test(sql);
    if (!isInProgram && !isNamed && (isSingle || !statement.names.has('prepare')))
      return NO_DYNAMIC_SQL;
    const code = [sql, ...programs.map(textOfBody)];
    const { packet, prepared, longData = [] } = command;
    const parameters = stringParameters(packet, prepared?.parameters ?? 0, longData).map(textOfSql);
    const values = await this.#valuesIn([...code, ...earlier.texts]);
    return {
      texts: [...code, ...parameters, ...values],
      isComputed: isInProgram || verb !== 'prepare' || !isSingle,
    };
  }

  /** The current values of the user variables that the texts name. */
  async #valuesIn(texts: readonly string[]): Promise<readonly string[]> {
    const { link, recorder } = this.#coordinator;
    const names = new Set(
      texts.flatMap((text) =>
        Array.from(text.matchAll(USER_VARIABLE), ([, name = '']) => name.toLowerCase()),
      ),
    );
    const { pin, inventory } = recorder.state;
    if (pin === undefined)
      return [...names].flatMap((name) => inventory.variables.get(name) ?? []).map(textOfVariable);
    // The inventory of a pinned session is incomplete. Such a session ends with its connection, so
    // this query needs no recovery.
    if (names.size === 0) return [];
    const values = Array.from(names, (name) => `CAST(@\`${name}\` AS BINARY)`);
    await recorder.previous.keep(link.backend);
    const all = await selectBytes(
      link.backend,
      `LEFT(CONCAT_WS(X'3b', ${values.join()}), ${MAX_TEXT_BYTES})`,
    );
    if (all === undefined) throw new SessionEnded('the text of its dynamic SQL is unreadable');
    return [textOfSql(all)];
  }

  #record(statement: Statement, programs: readonly AnalyzedProgram[], fresh: DynamicSql): void {
    const { prepared } = this.#coordinator.recorder.state.handles;
    for (const [name, isOpen] of statement.preparations ?? [])
      if (!prepared.has(name)) this.#prepared.delete(name);
      else if (isOpen || fresh.texts.length > 0) this.#prepared.set(name, fresh);
    if (programs.some(({ effects }) => effects.has('prepares')))
      this.#prepared.set(OF_PROCEDURE, fresh);
  }
}
