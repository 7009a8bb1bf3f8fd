import { createInterface } from 'node:readline';
import { Child, type Launch } from './child.ts';
import { REQUEST_MS } from './journal.ts';

/** A client program that reads one request per line, and prints one line in response to each. */
export class ClientProgram<Response> extends Child {
  readonly #pending = new Map<string, PromiseWithResolvers<Response>>();

  /** @param parse returns the ID of the request to which a line responds, or undefined for other lines */
  constructor(
    launch: Launch,
    parse: (line: string) => readonly [id: string, Response] | undefined,
  ) {
    super(launch);
    createInterface(this.process.stdout).on('line', (line) => {
      const parsed = parse(line);
      if (parsed !== undefined) this.#pending.get(parsed[0])?.resolve(parsed[1]);
    });
    void this.ended.then(() => this.#pending.forEach(({ reject }) => reject(this.#exitError())));
  }

  /**
   * Sends a line, and waits for the response. Requests with different IDs may overlap.
   * @throws Error if the program exits, or does not respond in time
   */
  async request(id: string, line: string): Promise<Response> {
    if (this.hasEnded) throw this.#exitError();
    const pending = Promise.withResolvers<Response>();
    const late = (): void => pending.reject(new Error(`No response within ${REQUEST_MS} ms`));
    using _timeout = setTimeout(late, REQUEST_MS);
    this.#pending.set(id, pending);
    this.process.stdin.write(`${line}\n`);
    return await pending.promise.finally(() => this.#pending.delete(id));
  }

  #exitError(): Error {
    return new Error(`The client program exited: ${this.errors}`);
  }
}
