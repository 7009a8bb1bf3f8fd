import { programPath } from '../../common/paths.ts';
import { run } from '../../common/system/run.ts';
import type { Launch } from '../../drills/gateway/child.ts';
import { ClientProgram } from '../../drills/gateway/client-program.ts';
import type { Context } from './row.ts';

/*
 * The protocol of the test applications. An application reads DATABASE_URL, which holds the output
 * of `holdfast database url`. The application's last argument is `version`, `migrate` or `serve`.
 * With `serve`, it reads one request per line from standard input, with tabs between the fields:
 * - `WORKER create NAME` creates a row in `items` with the value 1, and reads the row back.
 * - `WORKER update ID` adds 1 to the value.
 * - `WORKER transaction NAME` does both. In between, it prints `WORKER open` and waits for HOLD_MS.
 * The application responds with `WORKER ok ID VALUE` or `WORKER error MESSAGE`, and retries
 * nothing.
 */

export const HOLD_MS = 400;
export const COMMAND_MS = 180_000;

export type Verb = 'create' | 'update' | 'transaction';

export const sourceOf = (name: string): string =>
  programPath(`testing/compatibility/applications/${name}`);

export const commandOf = ({ argv, env }: Launch, command: string, url?: string): Launch => ({
  argv: [...argv, command],
  env: { HOLD_MS: String(HOLD_MS), ...env, ...(url !== undefined && { DATABASE_URL: url }) },
});

/** Runs a program to its end. @returns its standard output. @throws RunError */
export async function outputOf(context: Context, { argv, ...options }: Launch): Promise<string> {
  const signal = AbortSignal.any([context.signal, AbortSignal.timeout(COMMAND_MS)]);
  return (await run(argv, { ...options, signal })).stdout.trim();
}

/** An application that runs in `serve` mode. Each worker has at most one request in flight. */
export class Application extends ClientProgram<readonly string[]> {
  readonly #open = new Set<string>();

  constructor(launch: Launch, url: string) {
    super(commandOf(launch, 'serve', url), (line) => {
      const [worker = '', ...response] = line.split('\t');
      if (response[0] !== 'open') return [worker, response];
      this.#open.add(worker);
      return undefined;
    });
  }

  get hasOpenTransaction(): boolean {
    return this.#open.size > 0;
  }

  /**
   * Sends one request to the application.
   * @returns the row's ID
   * @throws Error if the framework reports an error, or if the row has the wrong value
   */
  async send(worker: string, verb: Verb, argument: string | number): Promise<number> {
    const response = this.request(worker, `${worker}\t${verb}\t${argument}`);
    const [outcome, detail, value] = await response.finally(() => this.#open.delete(worker));
    if (outcome !== 'ok') throw new Error(`${verb}: ${detail}`);
    if (value !== (verb === 'create' ? '1' : '2'))
      throw new Error(`${verb}: row ${detail} has the value ${value}`);
    return Number(detail);
  }
}
