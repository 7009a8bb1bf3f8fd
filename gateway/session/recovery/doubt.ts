import { setTimeout as sleep } from 'node:timers/promises';
import { ConnectionLost } from '../../errors.ts';
import { isClosing } from '../../members/primary.ts';
import { ERRNO, STATUS } from '../../protocol/constants.ts';
import { emptyResponse, type Response } from '../../protocol/response.ts';
import type { Command } from '../commands/command.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';
import type { SessionState } from '../state/state.ts';
import { mayLock } from './locking.ts';

/**
 * How long to wait for a failover after an error that announces one. With a full disk, the operator
 * replaces the primary only once binary log writes also run out of space, and takes about 3 s from
 * then.
 */
const FAILOVER_MS = 8000;
const POLL_MS = 50;
/** Half of the shortest `wait_timeout`, which the held query itself may have set. */
const KEEP_ALIVE_MS = 500;
/** A statement that took at least this long may have waited for a row lock. */
const WAITED_MS = 50;

const FULL = new Set<number | undefined>([ERRNO.diskFull, ERRNO.tableFull]);

/** Resolves when the connection is closed, or after {@link FAILOVER_MS}. */
async function awaitClose({ backend }: Link): Promise<void> {
  const endsAt = performance.now() + FAILOVER_MS;
  while (!backend.isClosed && performance.now() < endsAt) await sleep(POLL_MS);
}

type DoubtContext = Pick<Context, 'programs' | 'switchover' | 'topology'>;

/** Holds back the responses that a primary gives only because it is about to be replaced. */
export class Doubt {
  readonly #context: DoubtContext;
  readonly #state: SessionState;

  constructor(context: DoubtContext, state: SessionState) {
    this.#context = context;
    this.#state = state;
  }

  /**
   * @param command one of whose response the client has seen nothing
   * @returns undefined if the client may get the response. Otherwise a promise that resolves when it
   * may, and rejects with ConnectionLost if the statement must run again on the next primary
   */
  resolve(
    link: Link,
    command: Command,
    response: Response,
    elapsedMs: number,
  ): Promise<void> | undefined {
    if (!link.entry.isWriter) return undefined;
    if (this.#maySucceedElsewhere(command, response)) return this.#awaitFailover(link);
    return this.#mayHaveOvertaken(command, response, elapsedMs)
      ? this.#ruleOutClosing(link)
      : undefined;
  }

  /** Like {@link resolve}, before the first part of a streamed response. */
  resolveStart(link: Link, command: Command, elapsedMs: number): Promise<void> | undefined {
    return this.resolve(link, command, emptyResponse(this.#state.status), elapsedMs);
  }

  /**
   * Like {@link resolve}, before the last part of a streamed response. The statement cannot run
   * again, so a rejection closes the session. Only a statement that may lock rows is checked.
   */
  resolveEnd(link: Link, command: Command, elapsedMs: number): Promise<void> | undefined {
    const { statement } = command;
    const { catalog } = this.#context.programs;
    const locks = statement !== undefined && mayLock(statement, this.#state, catalog);
    return locks ? this.resolveStart(link, command, elapsedMs) : undefined;
  }

  /**
   * Holds back the error of a read-only primary, whatever the command was: a switchover may set
   * `super_read_only` before it closes the connections.
   * @returns the same as {@link resolve}
   */
  awaitWritable(link: Link, response: Response): Promise<void> | undefined {
    const { error } = response;
    // Other options, such as secure_file_priv, cause the same error number.
    const isReadOnly = error?.errno === ERRNO.readOnly && error.message.includes('-read-only');
    return isReadOnly && link.entry.isWriter ? this.#awaitReadOnly(link, response) : undefined;
  }

  /** Whether a write failed because the disk is full, in a session that can move. */
  #maySucceedElsewhere({ statement }: Command, { error }: Response): boolean {
    if (!FULL.has(error?.errno) || statement?.kind !== 'write') return false;
    return (this.#state.pin ?? statement.pin) === undefined;
  }

  /**
   * Whether a statement might have acquired a lock out of turn. A primary that goes offline closes
   * its connections one by one, so a waiting statement can get the lock of a session that was just
   * closed. The statement must then run again on the new primary, after the closed session's
   * transaction has been replayed. If it has committed anything, its session is closed instead.
   */
  #mayHaveOvertaken(
    { statement }: Command,
    { error, status }: Response,
    elapsedMs: number,
  ): boolean {
    if (elapsedMs < WAITED_MS && this.#context.switchover.hold === undefined) return false;
    if (status & STATUS.inTransaction) return true;
    if (statement === undefined) return false;
    // To discard the response that has ended a transaction would revive the transaction.
    const { kind, reach, callsRoutine } = statement;
    if (kind === 'commit' || kind === 'rollback' || error?.errno === ERRNO.deadlock) return false;
    // Any use of a table may lock rows, such as that of a view which calls a function.
    return reach !== 'nothing' || callsRoutine === true;
  }

  /** MySQL rolls back a transaction whose commit it refuses, and others then take its locks. */
  async #awaitReadOnly(link: Link, { status }: Response): Promise<void> {
    link.hasLostLocks = this.#state.isInTransaction && !(status & STATUS.inTransaction);
    await this.#awaitFailover(link);
    link.hasLostLocks = false;
  }

  async #awaitFailover(link: Link): Promise<void> {
    await link.keepAliveUntil(awaitClose(link), KEEP_ALIVE_MS);
    if (link.backend.isClosed) throw new ConnectionLost();
    await this.#ruleOutClosing(link);
  }

  async #ruleOutClosing({ primary }: Link): Promise<void> {
    if (await isClosing(this.#context.topology, primary)) throw new ConnectionLost();
  }
}
