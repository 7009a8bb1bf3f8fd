import { closeSync, openSync, readFileSync, writeSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { PreloadedLibrary } from './preload.ts';

// The order of these lists and the sizes below match the definitions in disk-faults.c.
export const FILE_OPERATIONS = [
  'read',
  'write',
  'sync',
  'open',
  'unlink',
  'rename',
  'truncate',
] as const;
/** `create` is an `open` of a new file, which may be temporary. */
const OPERATIONS = [...FILE_OPERATIONS, 'create'] as const;
const PROGRAMS = ['mysqld', 'sync proxy'] as const;
const MAX_RULES = 32;
const RULE_BYTES = 512;
const PATTERN_BYTES = 492;
const INT_BYTES = 4;
const FOREVER_MS = 2 ** 31 - 1;

/** The kinds of files in a member's data directory, as alternatives of an extended glob. */
const PATTERNS = {
  tables: '*.ibd|ibdata*|*.dblwr',
  'redo log': '#innodb_redo*',
  'undo log': 'undo_*',
  'binary log': 'binlog.*',
  'relay log': 'relay*',
} as const;

export type FileOperation = (typeof OPERATIONS)[number];
export type FileKind = keyof typeof PATTERNS;
export const FILE_KINDS = Object.keys(PATTERNS) as readonly FileKind[];

/** Selects some of a member's file operations, and says what happens to them. */
export interface DiskRule {
  /** The member's name, such as `mysql-0`. Its files are in `<member>/data`. */
  readonly member: string;
  /** Default: {@link FILE_OPERATIONS}. */
  readonly operations?: readonly FileOperation[];
  /** Default: the data directory and everything in it. */
  readonly files?: readonly FileKind[];
  /** Default: both. */
  readonly programs?: readonly (typeof PROGRAMS)[number][];
  /** The delay of each operation. With `Infinity`, it hangs until the rule is removed. */
  readonly delayMs?: number;
  /** After the delay, the operation fails with this error instead of running. */
  readonly error?: 'EIO' | 'ENOSPC' | 'EROFS';
}

/** A rule that is in effect. Disposing it removes it. */
export interface ActiveRule extends Disposable {
  /** Counts the operations that the rule has delayed or failed. */
  readonly matches: () => number;
  /** Lets waiting operations continue, unless another rule matches. Safe to call more than once. */
  readonly remove: () => void;
}

/**
 * Makes the file operations of members hang, slow down or fail, with a preloaded library. It cannot
 * see InnoDB's page I/O with `innodb_use_native_aio`, which is off by default on members.
 * The library must be first in LD_PRELOAD.
 */
export class DiskFaults extends PreloadedLibrary {
  /** The operations of the rule in each slot, or 0 for a free slot. */
  readonly #masks = new Int32Array(MAX_RULES);

  /** @throws Problem when the library does not compile */
  static build(directory: string): Promise<DiskFaults> {
    const faults = new DiskFaults(directory, join(import.meta.dirname, 'disk-faults.c'));
    return faults.create(offsetOf(MAX_RULES));
  }

  /** The environment for a stack. It affects only mysqld and sync proxies. */
  get env(): Readonly<Record<string, string>> {
    return { LD_PRELOAD: this.library, DISK_FAULTS_FILE: this.file };
  }

  /** Adds a rule, which also applies after a restart. If several rules match, only one applies. */
  add(rule: DiskRule): ActiveRule {
    const slot = this.#masks.indexOf(0);
    if (slot < 0) throw new RangeError(`At most ${MAX_RULES} disk rules can be in effect.`);
    const matchesAt = offsetOf(slot) + INT_BYTES;
    this.#write(matchesAt, encode(rule));
    // Set the operations last, so that no process sees a partly written rule.
    this.#setOperations(slot, maskOf(OPERATIONS, rule.operations ?? FILE_OPERATIONS));
    let total: number | undefined;
    const matches = (): number =>
      total ?? new Int32Array(Uint8Array.from(readFileSync(this.file)).buffer, matchesAt)[0] ?? 0;
    const remove = (): void => {
      if (total !== undefined) return;
      this.#setOperations(slot, 0);
      total = matches();
    };
    return { matches, remove, [Symbol.dispose]: remove };
  }

  #setOperations(slot: number, mask: number): void {
    this.#masks[slot] = mask;
    this.#write(offsetOf(slot), Int32Array.of(mask));
    this.#write(0, Int32Array.of(this.#masks.reduce((all, one) => all | one)));
  }

  /** Overwrites part of the file in place, because running processes have mapped it. */
  #write(offset: number, data: NodeJS.ArrayBufferView): void {
    const file = openSync(this.file, 'r+');
    writeSync(file, data, 0, data.byteLength, offset);
    closeSync(file);
  }
}

const offsetOf = (slot: number): number => INT_BYTES + slot * RULE_BYTES;

const maskOf = <T>(all: readonly T[], chosen: readonly T[] = all): number =>
  chosen.reduce((mask, one) => mask | (1 << all.indexOf(one)), 0);

/** Encodes a `struct rule` from its second field on. */
function encode({ member, files, programs, delayMs = 0, error }: DiskRule): Buffer {
  const errno = error === undefined ? 0 : constants.errno[error];
  const numbers = Int32Array.of(
    0,
    maskOf(PROGRAMS, programs),
    Math.min(delayMs, FOREVER_MS),
    errno,
  );
  const within =
    files === undefined ? '?(/*)' : `/@(${files.map((kind) => PATTERNS[kind]).join('|')})`;
  const pattern = Buffer.alloc(PATTERN_BYTES);
  pattern.write(`*/${member}/data${within}`, 0, PATTERN_BYTES - 1);
  return Buffer.concat([new Uint8Array(numbers.buffer), pattern]);
}
