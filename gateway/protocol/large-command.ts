import { Buffer } from 'node:buffer';
import { Budget } from './budget.ts';
import { COM } from './constants.ts';

const MIB = 2 ** 20;

/** A command above this size counts against the memory budget, and is never copied whole. */
export const LARGE_BYTES = MIB;
/**
 * A COM_QUERY or COM_STMT_EXECUTE above this size is freed when its connection reads the next
 * command.
 */
export const KEEPABLE_BYTES = 4 * MIB;

/**
 * The memory that all large commands share, and the timeout for waiting for a share. Two commands
 * of the default `max_allowed_packet` fit, plus some smaller ones.
 * Sessions can deadlock: A holds a row lock and waits for memory, while B holds the memory and
 * waits for the row lock. The timeout exceeds the default `innodb_lock_wait_timeout`, so B's
 * statement fails first and no connection is closed.
 */
const budget = new Budget(160 * MIB, 60_000);
/**
 * The most memory that a command of unknown length reserves from the budget. A higher
 * `max_allowed_packet` lets a command outgrow this reservation. Only one such command is read at a
 * time, because two reservations of this size do not fit in the budget.
 */
const MAX_ESTIMATE_BYTES = 128 * MIB;

/**
 * Free space before the command, for inserting a prepared statement's parameter types. It suffices
 * for the maximum number of parameters.
 */
const HEADROOM_BYTES = 2 * 0x1_0000;
const withHeadroom = new WeakSet<Buffer>();

/** The memory of one large command, and its share of the process's budget. */
export class LargeCommand {
  #memory = new ArrayBuffer(0);
  #mayBeKept = false;

  /**
   * Waits until the command fits in the memory budget, and allocates the command's buffer. Only the
   * pages that are written use physical memory.
   * @throws SessionEnded if the wait times out
   * @throws ConnectionLost if the command is freed during the wait
   */
  async allocate(maxLength: number): Promise<Buffer> {
    await budget.acquire(this, Math.min(maxLength, MAX_ESTIMATE_BYTES));
    this.#memory = new ArrayBuffer(HEADROOM_BYTES + maxLength);
    return Buffer.from(this.#memory, HEADROOM_BYTES);
  }

  complete(length: number): Buffer {
    const command = Buffer.from(this.#memory, HEADROOM_BYTES, length);
    const isTransient = command[0] === COM.query || command[0] === COM.execute;
    this.#mayBeKept = !isTransient || length <= KEEPABLE_BYTES;
    withHeadroom.add(command);
    budget.resize(this, length);
    return command;
  }

  leaveBudget(): void {
    budget.release(this);
  }

  /**
   * Returns the command's share of the memory budget. Unless the session may still need the
   * command, also frees the memory at once, which empties all Buffer views of it.
   * Garbage collection would free the memory too late to enforce the budget, and not at all while
   * an idle session's pending async function references the command.
   */
  free(): void {
    if (!this.#mayBeKept) this.#memory.transfer(0);
    this.leaveBudget();
  }
}

/** The command without its first bytes. */
export function skipStart(command: Buffer, length: number): Buffer {
  const rest = command.subarray(length);
  if (command.length > LARGE_BYTES && withHeadroom.delete(command)) withHeadroom.add(rest);
  return rest;
}

/**
 * Inserts bytes into a command, without copying the command if it is large. Afterward, only the
 * returned buffer is valid.
 */
export function insertInto(command: Buffer, offset: number, bytes: Buffer): Buffer {
  if (bytes.length > HEADROOM_BYTES || !withHeadroom.delete(command)) {
    const copy = Buffer.allocUnsafe(bytes.length + command.length);
    copy.set(command);
    copy.copyWithin(offset + bytes.length, offset).set(bytes, offset);
    return copy;
  }
  const longer = Buffer.from(
    command.buffer,
    command.byteOffset - bytes.length,
    bytes.length + command.length,
  );
  longer.copyWithin(0, bytes.length, bytes.length + offset).set(bytes, offset);
  return longer;
}
