import { performance } from 'node:perf_hooks';
import type { Situation } from '../../decide/failover/recovery.ts';
import { OWN_TRACKING, type Statement } from '../../decide/statements/statement.ts';
import { ConnectionLost, SessionEnded } from '../../errors.ts';
import { isClosing, runOn } from '../../members/primary.ts';
import { ERRNO, SESSION_STATUS, STATUS } from '../../protocol/constants.ts';
import { queryPacket, statusOffset, type Packets } from '../../protocol/packets.ts';
import {
  emptyResponse,
  setStatus,
  withAdvisoryFlags,
  type Response,
  type Sink,
} from '../../protocol/response.ts';
import { isOfTransaction } from '../../protocol/trackers.ts';
import type { Wire } from '../../protocol/wire.ts';
import { sampleOf, type Reader } from '../../warming/sample-of.ts';
import type { Connector } from '../connection/connector.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';
import { awaitFailover, reportsFullDisk } from '../recovery/full-disk.ts';
import { Inspector } from '../state/inspector.ts';
import {
  readsWarnings,
  REPORT_LAST_INSERT_ID,
  reportedInsertId,
} from '../state/previous-results.ts';
import type { Evaluation } from '../state/tracking.ts';
import { dropScratchWarnings, hasWarnings, Warnings } from '../state/warnings.ts';
import { commitsSql, parseCommits } from '../transaction/commit-count.ts';
import { Digest } from '../transaction/log.ts';
import type { Recorder } from '../transaction/recorder.ts';
import { resignal, signal, type Command } from './command.ts';
import { NO_STEPS, Prelude, type Course, type Steps } from './prelude.ts';
import type { Step } from './step.ts';
import { WriteMeter } from './write-meter.ts';

const BEGIN: Step = { packet: queryPacket('BEGIN') };
const COMMIT: Command = { packet: queryPacket('COMMIT') };
const ROLLBACK: Command = { packet: queryPacket('ROLLBACK') };
const MIXED_TRACKING = signal(
  ERRNO.notSupported,
  '42000',
  'The gateway cannot combine session_track variables with ROW_COUNT() or warning counts. Use two statements',
);
const HIDDEN_TRACKING = signal(
  ERRNO.notSupported,
  '42000',
  "This would read the gateway's session_track values. Use a SELECT without FROM, outside a transaction",
);
/** A statement that took at least this long may have waited for a row lock. */
const WAITED_MS = 50;

/**
 * Whether a statement may have committed without reporting a GTID, like DDL that fails after its
 * implicit commit.
 */
function mayHideCommit({ kind, neverCommits }: Statement, { error, tracked }: Response): boolean {
  if (neverCommits === true) return false;
  if (error !== undefined) return kind !== 'read' && kind !== 'write';
  return (kind === 'ddl' || kind === 'other') && tracked.gtids.length === 0;
}

const concernsTracking = ({ setsTracking, readsTracking, pin, ifSingle }: Statement): boolean =>
  (setsTracking ?? readsTracking) !== undefined || (pin === OWN_TRACKING && ifSingle === undefined);

/** The GTID that the session's next commit will get. */
const nextGtid = ({ commits: { source, value } }: Link): string =>
  `${source.serverUuid}:${source.tag}:${value + 1}`;

/**
 * Runs a session's commands on the member that the session is connected to.
 * If a command throws ConnectionLost, the gateway may retry the command on a new connection. So
 * each response is applied to the session's state in one synchronous step, and later code must not
 * throw ConnectionLost: a completed command would run twice.
 */
export class Runner {
  inFlight: Situation['inFlight'] = 'nothing';
  /**
   * A callback that is set while a commit is in flight. It records that the commit succeeded, and
   * returns the response for the client.
   */
  ifCommitted: (() => readonly Buffer[]) | undefined;
  /**
   * Whether an autocommit write that the gateway wrapped in a transaction is in flight. The write
   * finishes even if the client disconnects, as it would on a direct connection to MySQL.
   */
  isWrapping = false;
  readonly meter: WriteMeter;
  readonly #context: Context;
  readonly #reader: Reader;
  readonly #client: Wire;
  readonly #recorder: Recorder;
  readonly #prelude: Prelude;
  readonly #inspector: Inspector;

  constructor(connector: Connector, client: Wire, recorder: Recorder) {
    const { context } = connector;
    this.#context = context;
    this.#reader = { connector, state: recorder.state };
    this.#client = client;
    this.#recorder = recorder;
    this.meter = new WriteMeter((cost) => context.flow.record(cost));
    this.#prelude = new Prelude(context, recorder);
    this.#inspector = new Inspector(recorder.state, recorder.log);
  }

  /**
   * Runs one client command on the member.
   * @returns the response packets that have not been streamed yet
   * @throws ConnectionLost, SessionEnded, ServerError
   */
  run(link: Link, command: Command): Promise<Packets> {
    const { preparing, cursor } = command;
    if (cursor?.isOpen === true && !link.cursors.has(cursor))
      throw new SessionEnded('its cursor was on the previous member', 'partial_result');
    const statement = preparing?.bindsResults === true ? preparing : command.statement;
    this.inFlight = this.#isRepeatable(link, statement) ? 'statement' : 'unrepeatable';
    if (statement === undefined) return this.#plain(link, command, NO_STEPS);
    const plan = this.#prelude.plan(link, command, statement);
    return plan instanceof Promise
      ? plan.then((course) => this.#follow(link, command, course))
      : this.#follow(link, command, plan);
  }

  #follow(link: Link, command: Command, plan: Course): Promise<Packets> {
    if ('instead' in plan) return this.#plain(link, plan.instead, NO_STEPS);
    if ('respond' in plan) {
      this.settle();
      return Promise.resolve(plan.respond);
    }
    const { statement } = command;
    if (statement !== undefined && concernsTracking(statement))
      return this.#withTracking(link, command, statement, plan);
    this.isWrapping = plan.wraps;
    return plan.wraps ? this.#wrapped(link, command, plan) : this.#plain(link, command, plan);
  }

  /** Records that no command is in flight. */
  settle(): void {
    this.inFlight = 'nothing';
    this.ifCommitted = undefined;
    this.isWrapping = false;
  }

  /**
   * Whether a statement is safe to send again after a failover. KILL never is.
   * The other risk is a session of the gateway's read-only port that runs on the primary. A
   * statement could override that session's read-only mode and commit. The gateway tracks no
   * commits on that port, so repeating such a statement could apply a write twice.
   */
  #isRepeatable(link: Link, statement: Statement | undefined): boolean {
    if (statement?.kill !== undefined) return false;
    if (link.entry.isWriter || !link.isOnPrimary) return true;
    return !this.#recorder.state.hasRequestedReadWrite && statement?.kind !== 'other';
  }

  /** Runs a statement that reads or sets the client's values of `session_track_*`. */
  async #withTracking(
    link: Link,
    command: Command,
    statement: Statement,
    steps: Steps,
  ): Promise<Packets> {
    const { state } = this.#recorder;
    const { tracking } = state;
    const { setsTracking, readsTracking, pin, uses } = statement;
    // The gateway emulates the client's `session_track_*` variables by running extra statements,
    // which overwrite ROW_COUNT() and the warnings. So refuse a statement that uses those variables
    // and also reads ROW_COUNT() or the warnings.
    if (uses.includes('rowCount') || readsWarnings(uses))
      return this.#plain(link, MIXED_TRACKING, NO_STEPS);
    if (tracking.hidesValuesFrom(statement)) return this.#plain(link, HIDDEN_TRACKING, NO_STEPS);
    const evaluation = setsTracking && (await tracking.evaluate(link.backend, setsTracking));
    const error = evaluation?.response.error;
    if (error !== undefined) return this.#plain(link, resignal(error), NO_STEPS);
    let setup = readsTracking === 'alone' ? tracking.lend() : [];
    if (pin === OWN_TRACKING || evaluation?.variables.wantAllGtids === true) {
      state.pinTo(OWN_TRACKING);
      setup = tracking.handOver(evaluation?.variables);
    }
    return this.#plain(link, command, { ...steps, setup: [...setup, ...steps.setup] }, evaluation);
  }

  async #plain(
    link: Link,
    command: Command,
    steps: Steps,
    evaluation?: Evaluation,
  ): Promise<Packets> {
    const recorder = this.#recorder;
    const { state } = recorder;
    const { statement } = command;
    const kind = statement?.kind;
    const commitsOnce = state.isInTransaction ? kind === 'commit' : kind === 'ddl';
    if (commitsOnce && statement?.pin === undefined) this.#expectOk(link, command);
    const ends = kind === 'commit' || kind === 'rollback';
    const digest = new Digest();
    const mayBeRepeated = !state.isPlainAutocommit;
    const beganAt = performance.now();
    if (link.entry.isWriter) this.#context.guard.expect(link.primary, beganAt);
    const response = await link.exchange(command, state, {
      before: ends ? recorder.beforeEnd(steps.clock) : steps.clock,
      setup: steps.setup,
      confirm: this.#confirmationOf(statement),
      sink: this.#sink(link, mayBeRepeated ? digest : undefined),
      detail: evaluation === undefined ? state.tracking.detail : 'all',
    });
    const elapsedMs = performance.now() - beganAt;
    if (this.#maySucceedElsewhere(link, command, response)) await awaitFailover(link.backend);
    const isLent = statement?.readsTracking === 'alone';
    const kept = isLent ? await Warnings.read(link.backend, response) : undefined;
    if (isLent) await state.tracking.takeBack(link.backend);
    if (this.#mayHaveOvertaken(link, response, elapsedMs)) await this.#ruleOutClosing(link);
    if (response.warnings > 0 && recorder.isWarnedOfScratch(statement))
      await dropScratchWarnings(link.backend, response);
    const finding = this.#needsInspection(command, response)
      ? await this.#inspector.after(link, command, response)
      : undefined;
    const unconfirmed = this.#isAcknowledged(response) ? undefined : this.#confirmPrimary(link);
    if (unconfirmed !== undefined) await unconfirmed;

    this.#count(link, response);
    this.meter.observe(command, response, elapsedMs);
    recorder.record(command, response, { digest, elapsedMs, finding });
    recorder.previous.repeatWarningCount(command, response);
    command.cursor?.observe(command, response, link, recorder.log);
    if (isLent) recorder.previous.overwritten(kept);
    if (evaluation !== undefined) this.#adopt(evaluation, response);
    const isRead = kind === 'read' && this.inFlight !== 'streaming' && !response.error;
    if (isRead && link.entry.isWriter && this.#context.warmer.selects(elapsedMs))
      this.#context.warmer.add(sampleOf(this.#reader, command));
    this.settle();

    if (statement?.changesCatalog === true) await this.#context.programs.refresh();
    if (statement !== undefined && !state.isPinnedForGood) {
      if (mayHideCommit(statement, response) && link.entry.tag !== '') await this.#recount(link);
      const isUnread = state.lastInsertId === undefined && !state.isLastInsertIdLost;
      if (isUnread && state.isPlainAutocommit && state.pin === undefined)
        await this.#readLastInsertId(link);
    }
    return state.tracking.report(withAdvisoryFlags(response), response.reports);
  }

  #adopt(evaluation: Evaluation, response: Response): void {
    const { state, previous } = this.#recorder;
    const { warnings } = evaluation;
    if (response.error !== undefined) return;
    state.tracking.adopt(evaluation, response);
    if (warnings === undefined || response.warnings > 0) return;
    previous.overwritten(warnings);
    const [ok] = response.packets.payloads();
    ok?.writeUInt16LE(evaluation.response.warnings, statusOffset(ok) + 2);
  }

  /**
   * Wraps an autocommit write in a transaction, so that its response is known before it commits.
   */
  async #wrapped(link: Link, command: Command, steps: Steps): Promise<Packets> {
    const recorder = this.#recorder;
    const { state } = recorder;
    const beganAt = performance.now();
    const response = await link.exchange(command, state, {
      before: [BEGIN, ...steps.clock],
      setup: steps.setup,
      detail: state.tracking.detail,
    });
    for (const report of response.reports)
      report.changes = report.changes.filter((change) => !isOfTransaction(change));
    if (response.tracked.gtids.length > 0) throw new SessionEnded('a wrapped statement committed');
    if (this.#maySucceedElsewhere(link, command, response)) await awaitFailover(link.backend);
    if (this.#mayHaveOvertaken(link, response, performance.now() - beganAt))
      await this.#ruleOutClosing(link);
    const finding = this.#needsInspection(command, response)
      ? await this.#inspector.after(link, command, response)
      : undefined;
    const { warnings } = finding?.overwritten ?? {
      warnings: hasWarnings(response) ? await Warnings.read(link.backend, response) : undefined,
    };
    const recordChanges = recorder.recordUncommitted(command, response, finding);
    const finish = (outcome: Response, kept?: Warnings): Packets => {
      recordChanges();
      recorder.recordEnd(command, outcome, kept);
      return state.tracking.report(withAdvisoryFlags(outcome), outcome.reports);
    };

    this.meter.observe(command, response);
    const commits = response.error === undefined;
    if (commits) {
      setStatus(response, state.status);
      this.inFlight = 'commit';
      this.ifCommitted = () => {
        state.tracking.committed(nextGtid(link));
        return finish(response, warnings).payloads();
      };
    }
    const end = await link.exchange(commits ? COMMIT : ROLLBACK, state, {
      before: recorder.beforeEnd(),
      confirm: commits ? 'pipelined' : undefined,
    });
    if (end.status & STATUS.inTransaction)
      throw new SessionEnded('a wrapped statement did not end');
    if (!this.#isAcknowledged(end)) await this.#confirmPrimary(link);
    this.#count(link, end);
    for (const gtid of end.tracked.gtids) state.tracking.committed(gtid);
    this.meter.observe(commits ? COMMIT : ROLLBACK, end);
    this.settle();
    if (end.error === undefined) return finish(response, warnings);
    link.commits.isExact = false;
    return finish(end);
  }

  /**
   * Whether a response reports nothing but a commit that a replica has acknowledged, which a deposed
   * primary cannot do. A pinned session may track GTIDs other than its own.
   */
  #isAcknowledged({ error, tracked }: Response): boolean {
    const isCommit = this.inFlight === 'commit' && error === undefined && tracked.gtids.length > 0;
    return isCommit && this.#recorder.state.pin === undefined;
  }

  /** See `PrimaryGuard.confirm`. */
  #confirmPrimary({ isOnPrimary, primary, entry }: Link): Promise<void> | undefined {
    return isOnPrimary ? this.#context.guard.confirm(primary, entry.isWriter) : undefined;
  }

  #needsInspection(command: Command, response: Response): boolean {
    return this.#inspector.isNeededAfter(command, response, this.#context.programs.catalog);
  }

  #expectOk(link: Link, command: Command): void {
    const recorder = this.#recorder;
    if (this.inFlight !== 'statement') return;
    this.inFlight = 'commit';
    this.ifCommitted = () => {
      const status = recorder.state.status & SESSION_STATUS;
      recorder.recordEnd(command, { ...emptyResponse(status), affectedRows: 0n });
      if (command.statement?.kind === 'ddl') recorder.previous.forget();
      const { tracking } = recorder.state;
      tracking.committed(nextGtid(link));
      tracking.endTransaction();
      return tracking.ok(status);
    };
  }

  #confirmationOf(statement: Statement | undefined): 'pipelined' | 'after' | undefined {
    const { state, log } = this.#recorder;
    if (statement === undefined || statement.neverCommits === true) return undefined;
    const { kind, pin, callsRoutine } = statement;
    if (kind === 'commit') {
      // A member that is shutting down can return OK for an unreplicated commit. So the gateway
      // follows each COMMIT with a ping, to check that the member is still serving. Skip the ping
      // if the transaction appears to have only read. If it did write, for example through a
      // function in a view, the COMMIT response has a GTID, which also triggers the check.
      const isEmpty = log.showsOnlyReads && state.pin === undefined;
      return state.isInTransaction && !isEmpty ? 'pipelined' : undefined;
    }
    if (kind === 'ddl' || kind === 'other') return 'after';
    if ((state.pin ?? pin) === undefined) return undefined;
    // This session is pinned (it cannot move to another member), possibly because the client turned
    // off GTID tracking. The gateway then cannot see which statements commit. So after any
    // statement that might commit, check that the member is still serving: a member that is
    // shutting down can return OK for an unreplicated commit.
    const mayCommit = state.isInTransaction
      ? kind === 'begin' || kind === 'set'
      : kind !== 'read' || callsRoutine === true;
    return mayCommit ? 'after' : undefined;
  }

  /**
   * Whether a statement might have acquired a lock out of turn. A primary that goes offline closes
   * its connections one by one, so a waiting statement can get the lock of a session that was just
   * closed. The statement must then run again on the new primary, after the closed session's
   * transaction has been replayed.
   */
  #mayHaveOvertaken({ entry }: Link, { status, tracked }: Response, elapsedMs: number): boolean {
    if (elapsedMs < WAITED_MS && this.#context.switchover.hold === undefined) return false;
    const isUncommitted = (status & STATUS.inTransaction) !== 0 && tracked.gtids.length === 0;
    return isUncommitted && entry.isWriter && this.inFlight === 'statement';
  }

  /**
   * Whether a write failed because the primary's disk is full, and could be retried on a new
   * primary. A retry needs a session that can survive a failover.
   */
  #maySucceedElsewhere({ entry }: Link, { statement }: Command, response: Response): boolean {
    if (!reportsFullDisk(response) || statement?.kind !== 'write') return false;
    const isPinned = (this.#recorder.state.pin ?? statement.pin) !== undefined;
    return entry.isWriter && this.inFlight === 'statement' && !isPinned;
  }

  async #ruleOutClosing({ primary }: Link): Promise<void> {
    if (await isClosing(this.#context.topology, primary)) throw new ConnectionLost();
  }

  #count({ commits }: Link, { tracked }: Response): void {
    if (!tracked.gtids.every((gtids) => commits.add(gtids)))
      this.#recorder.state.pinTo('commits that the gateway cannot count');
  }

  /**
   * Rereads from the primary how many commits this session has made. After a failover, the gateway
   * concludes that an interrupted commit succeeded if the new primary shows a higher count. If the
   * gateway's own count were too low, a lost commit would look successful.
   */
  async #recount({ commits, entry, primary }: Link): Promise<void> {
    commits.isExact = false;
    const sql = `SELECT ${commitsSql(commits.source)} AS commits FROM DUAL WHERE @@server_uuid = '${entry.serverUuid}'`;
    try {
      const { sets } = await runOn(this.#context.topology, primary, sql);
      const count = parseCommits(sets[0]?.[0]?.['commits']);
      if (count >= commits.value) [commits.value, commits.isExact] = [count, true];
    } catch {
      // Leave the commit count marked as inexact. It is corrected from the GTID of the session's
      // next commit.
    }
  }

  async #readLastInsertId({ backend }: Link): Promise<void> {
    const { state, previous } = this.#recorder;
    try {
      state.setLastInsertId(
        reportedInsertId(await previous.interpose(backend, REPORT_LAST_INSERT_ID)),
      );
    } catch {
      previous.forget();
    }
  }

  #sink(link: Link, digest?: Digest): Sink {
    return async (packets, reports) => {
      if (link.entry.isWriter) this.#context.guard.expect(link.primary, performance.now());
      const unconfirmed = this.#confirmPrimary(link);
      if (unconfirmed !== undefined) await unconfirmed;
      this.inFlight = 'streaming';
      digest?.add(packets);
      this.#client.forward(this.#recorder.state.tracking.report(packets, reports));
      if (this.#client.isCongested) await this.#client.drained();
      if (this.#client.isClosed) throw new ConnectionLost();
      return this.#client.isFlushed;
    };
  }
}
