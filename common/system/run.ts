import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { Problem } from '../errors/problem.ts';
import { printableLines } from '../terminal/printable.ts';

/** How to start a program. */
export interface Program {
  /** The program's version, such as `9.7.4`. */
  readonly version: string;
  /** The executable, preceded by a dynamic loader and the loader's arguments if it needs one. */
  readonly command: readonly string[];
  /** Arguments that go last, because some programs require `--defaults-file` to come first. */
  readonly extraArgs: readonly string[];
  /** Variables to add to the environment. */
  readonly env: Readonly<Record<string, string>>;
}

/** Builds the full command line for running a program with the given arguments. */
export const argvOf = (program: Program, args: readonly string[]): readonly string[] => [
  ...program.command,
  ...args,
  ...program.extraArgs,
];

/** The captured output of a program. */
export interface Output {
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly cwd?: string;
  /** Added to this process's environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Ends the program with SIGTERM. */
  readonly signal?: AbortSignal;
  /** How long after that SIGTERM the program gets SIGKILL. Default: never. */
  readonly killAfterMs?: number;
  /** Text for the standard input, which is empty otherwise. */
  readonly input?: string;
  /** Called with each line of stdout. If this is set, only the tail of stdout is captured. */
  readonly onLine?: (line: string) => void;
  /** Called with each line of stderr. */
  readonly onErrorLine?: (line: string) => void;
}

/** A program could not be started, or did not exit with 0. */
export class RunError extends Error {
  override name = 'RunError';
  /** The program's stderr, followed by its stdout. */
  readonly output: string;
  /** Undefined unless the program exited by itself. */
  readonly exitCode: number | undefined;
  constructor(message: string, output: string, options?: ErrorOptions & { exitCode?: number }) {
    super(message, options);
    this.output = output;
    this.exitCode = options?.exitCode;
  }
}

/**
 * How many trailing characters of stdout are kept when `onLine` is set. The limit bounds the memory
 * for a program that runs for hours.
 */
const TAIL = 65_536;

/**
 * Runs a program and waits for it to exit.
 * @param argv program and arguments
 * @throws RunError
 */
export function run(argv: readonly string[], options: RunOptions = {}): Promise<Output> {
  const [program = '', ...args] = argv;
  const { input = '', env, onLine, onErrorLine, killAfterMs, ...others } = options;
  return new Promise((resolve, reject) => {
    const all = { ...process.env, LC_ALL: 'C', ...env };
    const child = spawn(program, args, { stdio: 'pipe', env: all, ...others });
    const output = { stdout: '', stderr: '' };
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      output.stdout += text;
      if (onLine !== undefined) output.stdout = output.stdout.slice(-TAIL);
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => (output.stderr += text));
    if (onLine !== undefined) createInterface(child.stdout).on('line', onLine);
    if (onErrorLine !== undefined) createInterface(child.stderr).on('line', onErrorLine);
    child.on('error', (cause) => {
      if (killAfterMs !== undefined) setTimeout(() => child.kill('SIGKILL'), killAfterMs).unref();
      reject(new RunError(`Running ${program} failed: ${cause.message}`, '', { cause }));
    });
    child.on('close', (code, signal) => {
      if (code === 0) return resolve(output);
      const last = output.stderr.trim().split('\n').slice(-3).join(' / ');
      const text = `${argv.join(' ')} exited with ${signal ?? code}: ${last}`;
      reject(
        new RunError(text, output.stderr + output.stdout, code === null ? {} : { exitCode: code }),
      );
    });
    child.stdin.on('error', () => undefined).end(input);
  });
}

/**
 * Runs a program attached to this terminal. Ctrl-C interrupts the program, not this process.
 * @param format converts each line of its standard output, whose control characters are then escaped
 * @returns its exit code
 * @throws Problem when it cannot be started
 */
export function attached(
  [program = '', ...args]: readonly string[],
  env: Readonly<Record<string, string>> = {},
  format?: (line: string) => string,
): Promise<number> {
  process.on('SIGINT', () => undefined);
  return new Promise((resolve, reject) => {
    const stdout = format === undefined ? 'inherit' : 'pipe';
    const child = spawn(program, args, {
      stdio: ['inherit', stdout, 'inherit'],
      env: { ...process.env, ...env },
    });
    if (child.stdout !== null && format !== undefined)
      createInterface({ input: child.stdout, crlfDelay: Infinity }).on('line', (line) =>
        process.stdout.write(`${printableLines(format(line))}\n`),
      );
    child.once('error', (cause) => {
      reject(
        new Problem(`Starting ${program} failed: ${cause.message}.`, {
          code: 'PROGRAM_MISSING',
          cause,
        }),
      );
    });
    child.once('close', (code) => resolve(code ?? 1));
  });
}
