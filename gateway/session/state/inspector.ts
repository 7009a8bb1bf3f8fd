import type { Catalog } from '../../decide/schema/programs.ts';
import { executedForm, type Statement } from '../../decide/statements/statement.ts';
import { COM } from '../../protocol/constants.ts';
import type { Response } from '../../protocol/response.ts';
import type { Command } from '../commands/command.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';
import { commitsSql } from '../transaction/commit-count.ts';
import type { TransactionLog } from '../transaction/log.ts';
import type { Recorder } from '../transaction/recorder.ts';
import type { Finding } from './finding.ts';
import { hidesFoundRows, readFoundRows } from './found-rows.ts';
import { handlesAfter, heldBy } from './handles.ts';
import { inspect, inspectVariables } from './inspection.ts';
import { MAX_VARIABLES, RESERVED, UNINSPECTED, type Inventory } from './inventory.ts';
import type { SessionState } from './state.ts';
import { Warnings } from './warnings.ts';

/** The offset of the warning count in the response to COM_STMT_PREPARE. */
const PREPARE_WARNINGS_OFFSET = 10;

/**
 * Whether MySQL's session tracking data in the response fully describes how the session's state
 * changed. Also true if nothing changed.
 */
export const isExplained = ({ kind }: Statement, { tracked }: Response): boolean =>
  !tracked.hasChanged || kind === 'set' || kind === 'begin';

/**
 * The state that a command may have changed without a report from session tracking: nothing, some
 * user variables, or anything.
 */
type Scope = 'nothing' | readonly string[] | 'anything';

/**
 * The user variables that a successful statement may have assigned, as the member spells them.
 * Reading a variable does not show whether it exists, so each must be known or be assigned by a SET.
 */
function assignedBy({ kind, onlyAssigns, variables }: Statement, known: Inventory): Scope {
  const names = new Map<string, string>();
  for (const name of [...(onlyAssigns ?? []), ...(variables ?? [])]) {
    const key = name.toLowerCase();
    const isCreated = kind === 'set' && onlyAssigns?.has(name) === true;
    const spelling = known.variables.get(key)?.name ?? names.get(key) ?? (isCreated ? name : '');
    if (!/^[\w$.]+$/.test(spelling) || key.startsWith(RESERVED)) return 'anything';
    names.set(key, spelling);
  }
  return names.size > MAX_VARIABLES ? 'anything' : [...names.values()];
}

/**
 * Decides after which commands the gateway must query a session's locks, temporary tables, roles
 * and user variables.
 */
export class Inspector {
  readonly #state: SessionState;
  readonly #log: TransactionLog;
  readonly #programs: Context['programs'];

  constructor({ programs }: Pick<Context, 'programs'>, { state, log }: Recorder) {
    this.#state = state;
    this.#log = log;
    this.#programs = programs;
  }

  /**
   * Queries the session's state after a command, before its response is recorded.
   * @returns undefined if the command needs no query. The promise can reject with ConnectionLost or
   * ServerError
   */
  after(link: Link, command: Command, response: Response): Promise<Finding> | undefined {
    const scope = this.#scopeOf(command, response, this.#programs.catalog);
    const isNeeded = scope !== 'nothing' || this.#needsFoundRows(command, response);
    return isNeeded ? this.#read(link, command, response, scope) : undefined;
  }

  /** Nothing is read after a commit, because a failure meanwhile would cost the client its response. */
  #needsFoundRows({ statement }: Command, response: Response): boolean {
    if (statement === undefined || !hidesFoundRows(statement, response)) return false;
    if (this.#state.pin !== undefined || this.#log.state === 'unreplayable') return false;
    const isLogged = !this.#state.isPlainAutocommit && ['write', 'batch'].includes(statement.kind);
    return (statement.kind === 'read' || isLogged) && response.tracked.gtids.length === 0;
  }

  #scopeOf(command: Command, response: Response, catalog: Catalog): Scope {
    if (!this.#mayChangeState(command, response, catalog)) return 'nothing';
    const { inventory, schema } = this.#state;
    const { statement } = command;
    const isConfined =
      statement?.onlyAssigns !== undefined &&
      response.error === undefined &&
      inventory !== UNINSPECTED &&
      isExplained(statement, response) &&
      !catalog.may('leavesState', statement, schema);
    if (!isConfined) return 'anything';
    if (inventory.held === undefined) return assignedBy(statement, inventory);
    // A pinned session is inspected only after a statement that may unpin it.
    const mayUnpin = inventory.isHeldByValue === true || statement.names.has('autocommit');
    return mayUnpin ? 'anything' : 'nothing';
  }

  #mayChangeState(command: Command, response: Response, catalog: Catalog): boolean {
    const { isPinnedForGood, inventory, schema } = this.#state;
    if (isPinnedForGood) return false;
    // Query the session's state after the client prepares a statement that assigns a user variable.
    // Preparing already creates the variable, and the variable's type affects other statements.
    if (command.statement === undefined) return command.preparing?.assignsVariable === true;
    // Do not query the session's state after COM_INIT_DB. That command runs no SQL, and the
    // previous statement's warnings must be preserved.
    if (command.packet[0] === COM.initDb) return false;
    const statement = executedForm(command.statement, response);
    const { kind, leavesState, variables } = statement;
    if (leavesState === true || !isExplained(statement, response)) return true;
    if (inventory === UNINSPECTED) return true;
    if (inventory.held !== undefined)
      return kind !== 'read' && kind !== 'write'
        ? true
        : catalog.may('leavesState', statement, schema);
    // If a write statement reads an undefined user variable, MySQL creates the variable. So the
    // gateway must query the session's state after such a statement too.
    const createsVariable =
      (kind !== 'read' || statement.callsRoutine === true) &&
      variables?.isSubsetOf(inventory.variables) === false;
    return createsVariable || catalog.may('leavesState', statement, schema);
  }

  async #read(
    { backend, commits: { source } }: Link,
    command: Command,
    response: Response,
    scope: Scope,
  ): Promise<Finding> {
    const { handles, hasNextTransaction, inventory } = this.#state;
    const statement = command.statement && executedForm(command.statement, response);
    const open = statement === undefined ? handles : handlesAfter(handles, statement, response);
    // Do not query the session's state after a diagnostic statement such as SHOW WARNINGS. The
    // query would clear the diagnostics area, which the client's next statement may still read.
    if ((statement?.pin ?? heldBy(open)) !== undefined || statement?.isDiagnostic === true)
      return {};
    const header =
      statement === undefined && !response.error ? response.packets.payloads()[0] : undefined;
    const warnings = await Warnings.read(
      backend,
      header === undefined ? response : { warnings: header.readUInt16LE(PREPARE_WARNINGS_OFFSET) },
    );
    if (scope === 'nothing')
      return { only: { foundRows: await readFoundRows(backend) }, overwritten: { warnings } };
    const hasEnded = statement?.kind === 'commit' || statement?.kind === 'rollback';
    const isPending =
      hasNextTransaction ||
      Boolean(response.tracked.characteristics) ||
      this.#log.state !== 'none' ||
      statement?.isSavepoint === true;
    // Such a statement can commit without reporting a GTID.
    const commits =
      statement?.kind === 'other' && source.tag !== '' ? commitsSql(source) : undefined;
    const inspection =
      (scope === 'anything' ? undefined : await inspectVariables(backend, inventory, scope)) ??
      (await inspect(backend, response.status, hasEnded || !isPending, commits));
    return { inspection, overwritten: { warnings } };
  }
}
