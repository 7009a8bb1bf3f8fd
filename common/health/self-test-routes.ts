import { timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  SELF_TEST_PATH,
  signedVerdict,
  TEST_READ_PATH,
  VERDICT_HEADER,
  type SelfReport,
  type Verdict,
} from './self-test.ts';

/** A withdrawal expires unless it is repeated, so that it does not outlive its sender, ms. */
export const WITHDRAWAL_MS = 5000;

export interface SelfTestOptions {
  readonly report: () => SelfReport;
  /** Reads from every shard. Rejects with the reason if it cannot. */
  readonly read: () => Promise<unknown>;
  /** The MySQL password for shard 0, with which verdicts are signed. */
  readonly password: () => string;
  /** Called with each verdict, including repeated ones, and when a withdrawal expires. */
  readonly onVerdict?: (verdict: Verdict) => void;
}

/** Serves the self-test of a Node.js process, and tracks whether it is withdrawn from service. */
export class SelfTestRoutes {
  readonly #options: SelfTestOptions;
  #expiry: NodeJS.Timeout | undefined;
  #verdictAt = -Infinity;
  /** The test read in flight. Requests share it, because they are not authenticated. */
  #reading: Promise<SelfReport> | undefined;

  constructor(options: SelfTestOptions) {
    this.#options = options;
  }

  get isWithdrawn(): boolean {
    return this.#expiry !== undefined;
  }

  /** Applies the process's own verdict, unless it has received one recently. */
  decideAlone(verdict: Verdict): void {
    const isAlone = performance.now() - this.#verdictAt >= WITHDRAWAL_MS;
    if (isAlone && (verdict === 'withdraw' || this.isWithdrawn)) this.#apply(verdict);
  }

  /** @returns false if the request is for another route */
  handle({ url, headers }: IncomingMessage, response: ServerResponse): boolean {
    if (url === SELF_TEST_PATH) {
      this.#accept(headers[VERDICT_HEADER]);
      send(response, this.#options.report());
    } else if (url === TEST_READ_PATH) {
      this.#reading ??= this.#read().finally(() => (this.#reading = undefined));
      void this.#reading.then((report) => send(response, report));
    } else return false;
    return true;
  }

  #read(): Promise<SelfReport> {
    return this.#options.read().then(
      () => ({ canServe: true }),
      (error: Error) => ({ canServe: false, problem: error.message }),
    );
  }

  #accept(header: string | string[] | undefined): void {
    if (typeof header !== 'string') return;
    const given = Buffer.from(header);
    for (const verdict of ['withdraw', 'return'] as const) {
      const expected = Buffer.from(signedVerdict(verdict, this.#options.password()));
      if (given.length !== expected.length || !timingSafeEqual(given, expected)) continue;
      this.#verdictAt = performance.now();
      this.#apply(verdict);
    }
  }

  #apply(verdict: Verdict): void {
    clearTimeout(this.#expiry);
    this.#expiry =
      verdict === 'withdraw'
        ? setTimeout(() => this.#apply('return'), WITHDRAWAL_MS).unref()
        : undefined;
    this.#options.onVerdict?.(verdict);
  }
}

function send(response: ServerResponse, report: SelfReport): void {
  response.writeHead(report.canServe ? 200 : 503, { 'content-type': 'application/json' });
  response.end(JSON.stringify(report));
}
