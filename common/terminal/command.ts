import { homedir } from 'node:os';
import { resolve } from 'node:path';
import type { CodedErrorOptions, ErrorCode } from '../errors/codes.ts';
import { choosePath } from '../upgrades/unexpanded-path.ts';
import { printableLines } from './printable.ts';

/** The CLI's exit codes. */
export const EXIT = {
  ok: 0,
  failed: 1,
  /** Invalid arguments or settings. */
  usage: 2,
  /** The stack is not running. Init scripts use the same exit code for this. */
  notRunning: 3,
} as const;

/** Invalid command-line arguments. The message consists of full sentences. */
export class UsageError extends Error {
  override name = 'UsageError';
  readonly code: ErrorCode;
  constructor(message: string, options: CodedErrorOptions = {}) {
    super(message, options);
    this.code = options.code ?? 'INVALID_ARGUMENT';
  }
}

let reword = (text: string): string => text;

/** Passes all later lines and errors through `rewrite`, which adapts the commands that they suggest. */
export function rewordOutput(rewrite: (text: string) => string): void {
  reword = rewrite;
}

/** Writes a line for the user. */
export const print = (line: string): void => {
  process.stdout.write(`${reword(line)}\n`);
};

/** Exits silently when stdout's pipe is closed, as happens with `| head`. */
export function endWithReader(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
    process.exit(EXIT.ok);
  });
}

/**
 * Resolves a path that a user typed. Expands `~` and removes surrounding quotes, because no shell
 * does so for `--data=~/x` or for settings. Under npm, a relative path starts at `INIT_CWD`,
 * because npm changes the working directory.
 * @param preferExisting use the unexpanded path if it exists and the expanded one does not
 */
export function pathFrom(text: string, { preferExisting = false } = {}): string {
  const base = process.env['INIT_CWD'] ?? '.';
  const unquoted = text.replace(/[\r\n]+$/, '').replace(/^\s*(["'])(.*)\1\s*$/s, '$2');
  const path = resolve(
    base,
    unquoted.replace(/^~(?=\/|$)/, () => homedir()),
  );
  return choosePath({ text, path, literal: resolve(base, text) }, preferExisting);
}

/** The fixed form in which every command reports an error on standard error. */
export const errorText = (message: string, code: ErrorCode): string =>
  `${message === '' ? '' : `${printableLines(reword(message))}\n`}Error code: ${code}\n`;

/** The global options that select the installation on which a command acts. */
export interface Where {
  /** Absolute path of the data directory. */
  readonly data: string;
  readonly target: 'local' | 'kubernetes';
  readonly namespace: string;
  /** Set by `--shard`, in which case `data` and `namespace` refer to that shard. */
  readonly shard?: number;
}
