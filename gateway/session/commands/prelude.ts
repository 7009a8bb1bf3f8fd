import type { Catalog } from '../../decide/schema/programs.ts';
import { runsHiddenSql, type Statement, type Use } from '../../decide/statements/statement.ts';
import { mayWrite } from '../../decide/statements/writes.ts';
import { SessionEnded } from '../../errors.ts';
import { COM } from '../../protocol/constants.ts';
import { LARGE_BYTES } from '../../protocol/large-command.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';
import { restoreFoundRows } from '../state/found-rows.ts';
import { mayCallUnlisted, readsWarnings, usesOf } from '../state/previous-results.ts';
import { refusalForZone, settingSteps } from '../transaction/applier-settings.ts';
import { refusalForProgramMode } from '../transaction/program-mode.ts';
import type { Recorder } from '../transaction/recorder.ts';
import { refusalForSearch } from '../transaction/row-search.ts';
import { concernsTracking, withTracking } from './client-tracking.ts';
import type { Command } from './command.ts';
import { NO_STEPS, type Course, type Steps } from './course.ts';
import type { Assignment } from './step.ts';

interface Needs extends Pick<Steps, 'clock' | 'wraps'> {
  readonly uses: readonly Use[];
  /** Whether the statement may call a stored routine that the gateway does not know yet. */
  readonly isUnlisted: boolean;
}

/**
 * Plans the statements that the gateway runs before a client's statement. These extra statements
 * set the time that `NOW()` returns, and restore results of the client's previous statement, such
 * as `ROW_COUNT()`.
 */
export class Prelude {
  readonly #programs: Context['programs'];
  readonly #dependentTables: Context['dependentTables'];
  readonly #recorder: Recorder;

  constructor({ programs, dependentTables }: Context, recorder: Recorder) {
    this.#dependentTables = dependentTables;
    this.#programs = programs;
    this.#recorder = recorder;
  }

  /**
   * Decides which statements the gateway must run before the client's command.
   * @param statement the statement that the command runs or prepares
   * @returns the plan. If `statement` might read an earlier result such as `FOUND_ROWS()`, planning
   * can require a query, and a promise is returned instead
   * @throws ConnectionLost, SessionEnded, ServerError
   */
  plan(link: Link, command: Command, statement: Statement): Course | Promise<Course> {
    if (statement.callsRoutine === true && this.#recorder.previous.isCostlyToRestore)
      return this.#programs.refresh().then(() => this.#planWithCatalog(link, command, statement));
    return this.#planWithCatalog(link, command, statement);
  }

  #planWithCatalog(link: Link, command: Command, statement: Statement): Course | Promise<Course> {
    const { state } = this.#recorder;
    const { catalog } = this.#programs;
    let uses = usesOf(statement, catalog, state.schema);
    const isUnlisted = mayCallUnlisted(statement, catalog, state.schema);
    if ((isUnlisted || runsHiddenSql(statement)) && this.#mayNeedFoundRows(command))
      uses = [...uses, 'foundRows'];
    const runsSql = command.packet[0] === COM.query || command.packet[0] === COM.execute;
    const canWrap = this.#canWrap(command, uses);
    const settings = runsSql ? this.#settingSteps(link, statement, canWrap) : NO_STEPS.clock;
    if ('instead' in settings) return settings;
    let clock = runsSql ? this.#clockSteps(statement, uses, catalog) : NO_STEPS.clock;
    if (settings.length > 0) clock = [...settings, ...clock];
    // A session that cannot move needs the transaction only for the settings.
    const wraps = canWrap && (state.pin === undefined || settings.length > 0);
    const needs = { uses, clock, isUnlisted, wraps };
    if (uses.length === 0) return this.#course(link, command, statement, needs);
    return this.#fetchResults(link, needs).then(() =>
      this.#course(link, command, statement, needs),
    );
  }

  #canWrap({ statement }: Command, uses: readonly Use[]): boolean {
    const { state } = this.#recorder;
    return (
      statement?.kind === 'write' &&
      statement.pin === undefined &&
      state.isPlainAutocommit &&
      !state.isPinnedForGood &&
      // BEGIN would release the table locks, and clear the previous statement's warnings.
      !state.handles.hasLockedTables &&
      !readsWarnings(uses)
    );
  }

  /**
   * Whether SQL that the gateway cannot see is assumed to read a `FOUND_ROWS()` that the member
   * lacks: if the value was saved, or if a string in the command names the function.
   */
  #mayNeedFoundRows({ packet }: Command): boolean {
    const { previous, foundRows } = this.#recorder;
    if (!previous.isFoundRowsLost) return false;
    if (foundRows !== undefined) return true;
    return /\bfound_rows\s*\(/i.test(packet.toString('latin1', 0, LARGE_BYTES));
  }

  /**
   * Fetches results of earlier statements if the client's next statement reads them:
   * - `LAST_INSERT_ID()` or `FOUND_ROWS()`, if the value was lost in a failover.
   * - The warnings, if the gateway is about to run `SET timestamp`, which clears warnings.
   */
  async #fetchResults(link: Link, { uses, clock }: Needs): Promise<void> {
    const { state, previous } = this.#recorder;
    if (state.isLastInsertIdLost && uses.includes('lastInsertId'))
      await previous.checkLastInsertId(link.backend, state);
    if (previous.isFoundRowsLost && uses.includes('foundRows')) await this.#restoreFoundRows(link);
    if (clock.length > 0 && readsWarnings(uses)) await previous.keep(link.backend);
  }

  #course(
    link: Link,
    command: Command,
    statement: Statement,
    needs: Needs,
  ): Course | Promise<Course> {
    const { state, previous } = this.#recorder;
    const { uses, clock, isUnlisted, wraps } = needs;
    if (clock.length > 0 || wraps) previous.overwritten();
    const plan = previous.plan(statement, uses, state, isUnlisted);
    if ('lost' in plan)
      throw new SessionEnded(`${plan.lost} was lost in a failover`, 'result_lost');
    if (uses.includes('connectionId'))
      state.readConnectionId(
        link.backend.connectionId,
        statement.kind !== 'read' || statement.leavesState === true,
      );
    if (!('setup' in plan)) return plan;
    const steps = { setup: plan.setup, clock, wraps };
    const isEmulated = command.statement !== undefined && concernsTracking(statement);
    return isEmulated ? withTracking(link.backend, this.#recorder, statement, steps) : steps;
  }

  #settingSteps(
    { entry }: Link,
    statement: Statement,
    canWrap: boolean,
  ): readonly Assignment[] | { readonly instead: Command } {
    const { state } = this.#recorder;
    if (!entry.isWriter) return NO_STEPS.clock;
    const { catalog } = this.#programs;
    if (!mayWrite(statement))
      return settingSteps(statement, state, { catalog, dependencies: undefined });
    const knowledge = { catalog, dependencies: this.#dependentTables.known() };
    const latest = { catalog, dependencies: this.#dependentTables.youngerThan(Infinity) };
    const scope = { statement, schema: state.schema, catalog };
    const instead =
      refusalForSearch(scope, latest.dependencies) ??
      refusalForProgramMode(scope, state.snapshot.settings.unlogged, latest.dependencies) ??
      refusalForZone(statement, state, latest, canWrap);
    return instead === undefined ? settingSteps(statement, state, knowledge, canWrap) : { instead };
  }

  #clockSteps(statement: Statement, uses: readonly Use[], catalog: Catalog): readonly Assignment[] {
    const { state, clock, log } = this.#recorder;
    const mayBeReplayed =
      !state.isPlainAutocommit &&
      log.state !== 'unreplayable' &&
      (state.pin ?? statement.pin) === undefined;
    if (statement.isDiagnostic === true || (!mayBeReplayed && clock.stoppedAt === undefined))
      return [];
    let { time } = statement;
    const isBatch = statement.kind === 'batch';
    // Also check the catalog, because the statement may read the current time through a view.
    if (
      (isBatch || time === undefined) &&
      catalog.may('time', { kind: 'read', names: statement.names }, state.schema)
    )
      time = isBatch ? 'running' : 'once';
    if (time === 'once' && mayBeReplayed) return clock.stop();
    const readsResults = uses.includes('rowCount') || readsWarnings(uses);
    return time === undefined && readsResults ? [] : clock.resume();
  }

  async #restoreFoundRows({ backend }: Link): Promise<void> {
    const { state, previous, foundRows } = this.#recorder;
    if (foundRows === undefined || !state.isPlainAutocommit) return;
    await previous.keep(backend);
    previous.isFoundRowsLost = !(await restoreFoundRows(backend, foundRows));
  }
}
