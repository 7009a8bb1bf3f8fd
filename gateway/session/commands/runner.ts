import { performance } from 'node:perf_hooks';
import type { Situation } from '../../decide/failover/recovery.ts';
import type { Statement } from '../../decide/statements/statement.ts';
import { ConnectionLost, SessionEnded } from '../../errors.ts';
import { SESSION_STATUS, STATUS } from '../../protocol/constants.ts';
import { queryPacket, type Packets } from '../../protocol/packets.ts';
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
import { Doubt } from '../recovery/doubt.ts';
import { Inspector } from '../state/inspector.ts';
import { dropScratchWarnings, hasWarnings, Warnings } from '../state/warnings.ts';
import { confirmationOf } from '../transaction/confirmation.ts';
import { Digest } from '../transaction/log.ts';
import type { Recorder } from '../transaction/recorder.ts';
import type { Command } from './command.ts';
import { NO_STEPS, type Course, type Steps } from './course.ts';
import { FollowUp } from './follow-up.ts';
import { Prelude } from './prelude.ts';
import type { Step } from './step.ts';
import { WriteMeter } from './write-meter.ts';

const BEGIN: Step = { packet: queryPacket('BEGIN') };
const COMMIT: Command = { packet: queryPacket('COMMIT') };
const ROLLBACK: Command = { packet: queryPacket('ROLLBACK') };

/** The GTID that the session's next commit will get. */
const nextGtid = ({ commits: { source, value } }: Link): string =>
  `${source.serverUuid}:${source.tag}:${value + 1}`;

/**
 * Runs a session's commands on its member: plans, sends, checks and records them. Each rare case
 * is a step in a file of its own, which a common statement passes without waiting.
 *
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
  readonly #context: Pick<Context, 'guard' | 'warmer'>;
  readonly #reader: Reader;
  readonly #client: Wire;
  readonly #recorder: Recorder;
  readonly #prelude: Prelude;
  readonly #doubt: Doubt;
  readonly #inspector: Inspector;
  readonly #followUp: FollowUp;

  constructor(connector: Connector, client: Wire, recorder: Recorder) {
    const { context } = connector;
    this.#context = context;
    this.#reader = { connector, state: recorder.state };
    this.#client = client;
    this.#recorder = recorder;
    this.meter = new WriteMeter((cost) => context.flow.record(cost));
    this.#prelude = new Prelude(context, recorder);
    this.#doubt = new Doubt(context, recorder.state);
    this.#inspector = new Inspector(context, recorder);
    this.#followUp = new FollowUp(context, recorder);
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
    this.isWrapping = plan.wraps;
    return plan.wraps ? this.#wrapped(link, command, plan) : this.#plain(link, command, plan);
  }

  async #plain(link: Link, command: Command, steps: Steps): Promise<Packets> {
    const recorder = this.#recorder;
    const { state } = recorder;
    const { statement } = command;
    const kind = statement?.kind;

    // Send the command, and scan its response.
    const commitsOnce = state.isInTransaction ? kind === 'commit' : kind === 'ddl';
    if (commitsOnce && statement?.pin === undefined) this.#expectOk(link, command);
    const ends = kind === 'commit' || kind === 'rollback';
    const digest = new Digest();
    const beganAt = performance.now();
    if (link.entry.isWriter) this.#context.guard.expect(link.primary, beganAt);
    const response = await link.exchange(command, state, {
      before: ends ? recorder.beforeEnd(steps.clock) : steps.clock,
      setup: steps.setup,
      confirm: confirmationOf(statement, recorder),
      sink: this.#sink(link, command, beganAt, state.isPlainAutocommit ? undefined : digest),
      detail: steps.detail ?? state.tracking.detail,
    });
    const elapsedMs = performance.now() - beganAt;

    // Check what the response does not show. Until it is recorded, the command can still run again.
    const doubt = this.#doubtOf(link, command, response, elapsedMs);
    if (doubt !== undefined) await doubt;
    const recordCleanUp = steps.cleanUp && (await steps.cleanUp(response));
    if (response.warnings > 0 && recorder.isWarnedOfScratch(statement))
      await dropScratchWarnings(link.backend, response);
    const inspection = this.#inspector.after(link, command, response);
    const finding = inspection && (await inspection);
    const unconfirmed = this.#isAcknowledged(response) ? undefined : this.#confirmMember(link);
    if (unconfirmed !== undefined) await unconfirmed;

    // Record, in one synchronous step.
    this.#countCommits(link, response);
    this.meter.observe(command, response, elapsedMs);
    recorder.record(command, response, { digest, elapsedMs, finding });
    recorder.previous.repeatWarningCount(command, response);
    command.cursor?.observe(command, response, link, recorder.log);
    recordCleanUp?.();
    if (kind === 'read' && response.error === undefined) this.#sample(link, command, elapsedMs);
    this.settle();

    const followUp = this.#followUp.after(link, command, response, finding);
    if (followUp !== undefined) await followUp;
    return this.#packetsOf(response);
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
    const doubt = this.#doubtOf(link, command, response, performance.now() - beganAt);
    if (doubt !== undefined) await doubt;
    const inspection = this.#inspector.after(link, command, response);
    const finding = inspection && (await inspection);
    const { warnings } = finding?.overwritten ?? {
      warnings: hasWarnings(response) ? await Warnings.read(link.backend, response) : undefined,
    };
    const recordChanges = recorder.recordUncommitted(command, response, finding);
    const finish = (outcome: Response, kept?: Warnings): Packets => {
      recordChanges();
      recorder.recordEnd(command, outcome, kept);
      return this.#packetsOf(outcome);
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
    if (end.error !== undefined) await this.#doubt.awaitWritable(link, end);
    if (end.status & STATUS.inTransaction)
      throw new SessionEnded('a wrapped statement did not end');
    if (!this.#isAcknowledged(end)) await this.#confirmMember(link);
    this.#countCommits(link, end);
    for (const gtid of end.tracked.gtids) state.tracking.committed(gtid);
    this.meter.observe(commits ? COMMIT : ROLLBACK, end);
    this.settle();
    if (end.error === undefined) return finish(response, warnings);
    link.commits.isExact = false;
    return finish(end);
  }

  #packetsOf(response: Response): Packets {
    return this.#recorder.state.tracking.report(withAdvisoryFlags(response), response.reports);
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

  #doubtOf(
    link: Link,
    command: Command,
    response: Response,
    elapsedMs: number,
  ): Promise<void> | undefined {
    const writable = this.#doubt.awaitWritable(link, response);
    if (writable !== undefined) return writable;
    if (this.inFlight === 'streaming') return this.#doubt.resolveEnd(link, command, elapsedMs);
    if (this.inFlight !== 'statement') return undefined;
    return this.#doubt.resolve(link, command, response, elapsedMs);
  }

  /** Offers a read for warming the replicas. */
  #sample({ entry }: Link, command: Command, elapsedMs: number): void {
    const { warmer } = this.#context;
    if (entry.isWriter && this.inFlight !== 'streaming' && warmer.selects(elapsedMs))
      warmer.add(sampleOf(this.#reader, command));
  }

  /**
   * Whether a response reports nothing but a commit that a replica has acknowledged, which a deposed
   * primary cannot do. A pinned session may track GTIDs other than its own.
   */
  #isAcknowledged({ error, tracked }: Response): boolean {
    const isCommit = this.inFlight === 'commit' && error === undefined && tracked.gtids.length > 0;
    return isCommit && this.#recorder.state.pin === undefined;
  }

  /** See `PrimaryGuard.confirm` and `Link.proven`. */
  #confirmMember(link: Link): Promise<void> | undefined {
    const isStrict = link.entry.isWriter || this.#reader.connector.identity.isSite === true;
    if (link.isOnPrimary) return this.#context.guard.confirm(link.primary, isStrict);
    return link.proof && link.proven();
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

  #countCommits({ commits }: Link, { tracked }: Response): void {
    if (!tracked.gtids.every((gtids) => commits.add(gtids)))
      this.#recorder.state.pinTo('commits that the gateway cannot count');
  }

  #sink(link: Link, command: Command, beganAt: number, digest?: Digest): Sink {
    return async (packets, reports) => {
      if (link.entry.isWriter) this.#context.guard.expect(link.primary, performance.now());
      const unconfirmed = this.#confirmMember(link);
      if (unconfirmed !== undefined) await unconfirmed;
      if (this.inFlight === 'statement')
        await this.#doubt.resolveStart(link, command, performance.now() - beganAt);
      this.inFlight = 'streaming';
      digest?.add(packets);
      this.#client.forward(this.#recorder.state.tracking.report(packets, reports));
      if (this.#client.isCongested) await this.#client.drained();
      if (this.#client.isClosed) throw new ConnectionLost();
      return this.#client.isFlushed;
    };
  }
}
