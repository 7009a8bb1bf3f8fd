/* Reads the failed requests that restic reports on stderr before it repeats them. */

const RETRY = /^(.*) returned error, retrying after \S+: (.*)/;
/** Azure's errors continue with such lines, and name their cause only there. */
const CONTINUATION = /^(?:-+|RESPONSE \d+.*|ERROR CODE.*)$/;

export interface Retry {
  readonly request: string;
  readonly reason: string;
  /** How often this request has failed. */
  readonly count: number;
  /** The error's whole text. */
  readonly output: string;
}

interface Attempt {
  readonly count: number;
  readonly reason: string;
  readonly details: string[];
}

export class FailedRequests {
  readonly #attempts = new Map<string, Attempt>();
  /** The attempt whose error is being printed. */
  #open: Attempt | undefined;

  /** @returns the failed request, if this line begins the report of one */
  read(line: string): Retry | undefined {
    const [, request, reason = ''] = RETRY.exec(line) ?? [];
    if (request === undefined) {
      if (CONTINUATION.test(line)) this.#open?.details.push(line);
      else this.#open = undefined;
      return undefined;
    }
    const before = this.#attempts.get(request);
    const count = (before?.count ?? 0) + 1;
    this.#open = { count, reason, details: [] };
    this.#attempts.set(request, this.#open);
    // This attempt's further lines have not arrived yet, so those of the previous one stand in.
    const details = before?.reason === reason ? before.details : [];
    return { request, reason, count, output: [`${request}: ${reason}`, ...details].join('\n') };
  }
}
