import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../common/async/wait.ts';
import type { Stage } from '../../scenario.ts';
import type { Child } from '../child.ts';
import { REQUEST_MS, type Client } from '../journal.ts';

export const VISITORS = 3;
const PAUSE_MS = 100;
const START_MS = 60_000;

/** An HTTP client with cookies. It follows no redirect, and repeats no request. */
export class Browser {
  readonly #origin: string;
  readonly #server: Child;
  readonly #cookies = new Map<string, string>();

  constructor(origin: string, server: Child) {
    this.#origin = origin;
    this.#server = server;
    server.process.stdout.resume();
  }

  /** Waits until the server responds. @throws Error with the server's log */
  async waitForServer({ signal }: Pick<Stage, 'signal'>, path: string): Promise<void> {
    const wait = { what: 'The start of the web server', timeoutMs: START_MS, everyMs: 200, signal };
    await until(wait, () => this.request(path, 200));
  }

  /**
   * Sends an HTTP request with the stored cookies.
   * @param form the fields to POST; if omitted, the request is a GET
   * @returns the response body
   * @throws Error if the status is not `expected`
   */
  async request(path: string, expected: number, form?: Record<string, string>): Promise<string> {
    const cookie = [...this.#cookies].map((pair) => pair.join('=')).join('; ');
    const failure = (what: string, cause?: unknown): Error =>
      new Error(`${path} ${what}. The server's log ends with: ${this.#server.errors}`, { cause });
    const response = await fetch(this.#origin + path, {
      ...(form && { method: 'POST', body: new URLSearchParams(form) }),
      headers: { cookie },
      redirect: 'manual',
      signal: AbortSignal.timeout(REQUEST_MS),
    }).catch((cause: unknown) => {
      throw failure('got no response', cause);
    });
    for (const header of response.headers.getSetCookie()) {
      const [, name = '', value = ''] = /^([^=]+)=([^;]*)/.exec(header) ?? [];
      this.#cookies.set(name, value);
    }
    const body = await response.text();
    if (response.status !== expected) throw failure(`got the status ${response.status}`);
    return body;
  }
}

export interface Site {
  /** Creates a row with this text. @returns its ID, if the response has it */
  readonly write: (text: string) => Promise<number | undefined>;
  /** Fetches a page that must contain the text. */
  readonly read: (text: string) => Promise<string>;
}

/** Clients that write a row, and then load a page that must show it. */
export const visitorsOf = ({ write, read }: Site): readonly Client[] =>
  Array.from({ length: VISITORS }, (_, index) => ({
    name: `visitor-${index}`,
    round: async (send, newRow) => {
      const row = newRow();
      await sleep(PAUSE_MS);
      await send([{ action: 'create', row, value: 1 }], async () => {
        const id = await write(row);
        return id === undefined ? [] : [{ id }];
      });
      // This read has no row ID, so the history checker ignores it. Check the page's content here
      // instead.
      await send([{ action: 'read' }], async () => {
        if ((await read(row)).includes(row)) return [];
        throw new Error(`The page lacks "${row}", whose write was acknowledged`);
      });
    },
  }));
