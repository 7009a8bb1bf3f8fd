import { Buffer } from 'node:buffer';
import { Budget } from './budget.ts';
import { COM } from './constants.ts';

const MIB = 2 ** 20;

/** A command above this size counts against the memory budget, and is never copied whole. */
export const LARGE_BYTES = MIB;
/** A query or execution above this size is freed when its connection reads the next command. */
export const KEEPABLE_BYTES = 4 * MIB;

/**
 * The budget fits two commands of the default `max_allowed_packet`, plus some smaller commands. The
 * timeout exceeds the default `innodb_lock_wait_timeout`, which resolves a deadlock without closing
 * a connection.
 */
const budget = new Budget(160 * MIB, 60_000);
/**
 * The largest reservation for a command of unknown length. With a higher `max_allowed_packet`, such
 * commands are read one at a time.
 */
const MAX_ESTIMATE_BYTES = 128 * MIB;

/** Free space before the command, for inserting the types of the maximum number of parameters. */
const HEADROOM_BYTES = 2 * 0x1_0000;
const withHeadroom = new WeakSet<Buffer>();

/** The memory of one large command, and its share of the process's budget. */
export class LargeCommand {
  #memory = new ArrayBuffer(0);
  #mayBeKept = false;

  /**
   * Waits for the budget. Only the pages that are written become resident.
   * @throws as {@link Budget.acquire}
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
   * Frees the memory at once, unless the command may be kept. All views of it then become empty.
   * Garbage collection would be too late for the budget, and a suspended function of an idle
   * session can prevent it.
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

/** Inserts bytes into a command without copying a large one. Only the result is valid afterwards. */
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
