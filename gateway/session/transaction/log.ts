import { hash } from 'node:crypto';
import type { Situation } from '../../decide/failover/recovery.ts';
import type { Outcome } from '../../decide/failover/replay.ts';
import type { Statement, StatementKind } from '../../decide/statements/statement.ts';
import type { LogMemory } from '../../failover/log-memory.ts';
import { ERRNO } from '../../protocol/constants.ts';
import { KEEPABLE_BYTES } from '../../protocol/large-command.ts';
import type { Packets } from '../../protocol/packets.ts';
import type { Response } from '../../protocol/response.ts';
import type { Command } from '../commands/command.ts';
import { restorationOf } from '../state/inventory.ts';
import type { Snapshot } from '../state/state.ts';

/** The size limit for the replay log of one transaction. */
const LOG_BYTES = KEEPABLE_BYTES;
/** The estimated memory overhead of an entry, in addition to its packets. */
const ENTRY_BYTES = 512;
const NAME_BYTES = 32;
/**
 * A response up to this size is stored verbatim in place of a checksum, because storing it is
 * cheaper than hashing it.
 */
const VERBATIM_BYTES = 256;

/**
 * Timeout errors, which make a transaction unreplayable: a replayed statement would wait again, and
 * could have a different result.
 */
const TIMEOUTS = new Set<number>([
  ERRNO.lockWaitTimeout,
  ERRNO.interrupted,
  ERRNO.executionTimeout,
]);

/**
 * The kinds of statements that the gateway can rerun on a new primary. None of these kinds commits
 * an open transaction, except for a statement that sets `autocommit`.
 */
const REPLAYABLE = new Set<StatementKind>(['begin', 'read', 'write', 'batch', 'set']);

const checksumOf = (bytes: Buffer): string =>
  bytes.length <= VERBATIM_BYTES ? bytes.toString('latin1') : hash('sha256', bytes, 'base64');

/** A checksum of all that a client has received for a command. */
export class Digest {
  #value = '';

  /** Call this before the packets are sent, because it overwrites their sequence IDs. */
  add(packets: Packets): this {
    packets.numberAfter(0);
    const own = checksumOf(packets.bytes);
    this.#value = this.#value === '' ? own : hash('sha256', this.#value + own, 'base64');
    return this;
  }

  value(): string {
    return this.#value;
  }
}

/** A statement's original execution, as opposed to its replay after a failover. */
export interface Execution {
  readonly command: Command;
  readonly statement: Statement;
  /** `ROW_COUNT()` before the statement, or undefined if it is unknown. */
  readonly rowCountBefore: bigint | undefined;
  /** `FOUND_ROWS()` after the statement, if the gateway read it because the response hides it. */
  readonly foundRows?: string | undefined;
  readonly elapsedMs: number;
  /** The session's state before the statement. */
  readonly before: Snapshot;
  /**
   * The `timestamp` that the gateway fixed for the statement, if any. A replay sets the same value.
   */
  readonly time: string | undefined;
}

export interface LoggedCommand extends Execution, Outcome {
  readonly digest: string;
  /** The system variables that the statement set, from {@link changesIn}. */
  readonly changes: string;
  /**
   * Whether the statement changed exactly one row, or was a locking read (such as FOR UPDATE) that
   * returned exactly one row.
   */
  readonly hasOneRow: boolean;
  /** The `statement_id` on the member that ran the statement most recently. */
  statementId: number;
}

/** The system variables that a command has set, with their values. */
export const changesIn = ({ tracked }: Response): string =>
  tracked.variables.length === 0
    ? ''
    : tracked.variables
        .map(([name, value]) => `${name}=${value.toString('hex')}`)
        .toSorted()
        .join();

/**
 * Whether a result set has exactly one row. Such a result set has four packets besides the column
 * definitions: the column count, the row and two EOF packets.
 */
const isOneRow = (packets: Packets): boolean =>
  packets.payloads().length === (packets.firstByte ?? 0) + 4;

const sizeOf = ({ settings, inventory }: Snapshot): number =>
  [...settings.restoration(), ...restorationOf(inventory)].reduce(
    (sum, { length }) => sum + length,
    0,
  );

const bytesOf = ({ command: { packet, prepared, longData = [] }, statement }: Execution): number =>
  longData.reduce(
    (sum, { length }) => sum + length,
    ENTRY_BYTES + packet.length + (prepared?.bytes ?? NAME_BYTES * statement.names.size),
  );

/** Records the commands of the open transaction, so that they can be replayed after a failover. */
export class TransactionLog {
  /** Why the transaction is unreplayable, while it is. Never quotes a statement. */
  obstacle = '';
  readonly #memory: LogMemory;
  #entries: LoggedCommand[] = [];
  #bytes = 0;
  #state: Situation['transaction'] = 'none';

  constructor(memory: LogMemory) {
    this.#memory = memory;
  }

  get state(): Situation['transaction'] {
    return this.#state;
  }

  get entries(): readonly LoggedCommand[] {
    return this.#entries;
  }

  /**
   * Whether the whole transaction is logged, and its SQL has neither a write nor a routine call.
   */
  get showsOnlyReads(): boolean {
    const reads = ({ statement: { kind, callsRoutine } }: Execution): boolean =>
      (kind === 'read' || kind === 'begin') && callsRoutine !== true;
    return this.#state === 'replayable' && this.#entries.every(reads);
  }

  /**
   * Adds an executed command to the log, or marks the transaction as unreplayable if the command
   * cannot be logged.
   * @param digest the checksum of the response packets that were already streamed to the client
   */
  add(execution: Execution, response: Response, digest: Digest): void {
    if (this.#state === 'unreplayable') return;
    const { command, statement, rowCountBefore, elapsedMs, before, time } = execution;
    const isShared = before === (this.#entries.at(-1) ?? execution).before;
    const bytes = bytesOf(execution) + (isShared ? 0 : sizeOf(before));
    const { error, packets, insertId, affectedRows, warnings, info } = response;
    if (!REPLAYABLE.has(statement.kind))
      return this.abandon('it has a statement such as CALL or WITH CONSISTENT SNAPSHOT');
    if (TIMEOUTS.has(error?.errno ?? 0))
      return this.abandon('one of its statements timed out or was interrupted');
    if (this.#bytes + bytes > LOG_BYTES) return this.abandon('its statements are too large');
    if (!this.#memory.reserve(bytes))
      return this.abandon("the gateway's memory for open transactions was full");
    this.#bytes += bytes;
    this.#state = 'replayable';
    // List the fields explicitly for speed: an object spread here would take longer than computing
    // the response's checksum.
    this.#entries.push({
      command,
      statement,
      rowCountBefore,
      foundRows: execution.foundRows,
      elapsedMs,
      before,
      time,
      insertId,
      affectedRows,
      warnings,
      info,
      hasOneRow: affectedRows === 1n || (statement.hasLockingClause === true && isOneRow(packets)),
      statementId: response.tracked.statementId,
      changes: changesIn(response),
      digest: digest.add(packets).value(),
    });
  }

  /** Discards the log, and marks the open transaction as unreplayable. */
  abandon(obstacle: string): void {
    if (this.#state !== 'unreplayable') this.obstacle = obstacle;
    this.clear();
    this.#state = 'unreplayable';
  }

  clear(): void {
    if (this.#state === 'none') return;
    this.#memory.release(this.#bytes);
    this.#entries = [];
    this.#bytes = 0;
    this.#state = 'none';
  }
}
