import { setTimeout as sleep } from 'node:timers/promises';
import type { DashboardEvent, Order } from '../protocol.ts';

/** A headless dashboard client that receives events and sends commands like a browser. */
export class Visitor {
  /** All events received so far. */
  readonly news: DashboardEvent[] = [];
  readonly #url: string;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #leaving = new AbortController();

  private constructor(url: string, token: string) {
    [this.#url, this.#headers] = [url, { 'x-holdfast-token': token }];
  }

  /** Connects to a dashboard. The caller must call {@link leave}. */
  static async at(url: string): Promise<Visitor> {
    const html = await (await fetch(url)).text();
    const [, token = ''] = /name="holdfast-token" content="([^"]+)"/.exec(html) ?? [];
    const visitor = new Visitor(url, token);
    void visitor.#listen().catch(() => undefined);
    return visitor;
  }

  leave(): void {
    this.#leaving.abort();
  }

  /**
   * Sends a command.
   * @returns the error message, or an empty string on success
   */
  async order(order: Order): Promise<string> {
    const request = { method: 'POST', headers: this.#headers, body: JSON.stringify(order) };
    return await (await fetch(`${this.#url}order`, request)).text();
  }

  /**
   * Waits for a matching event.
   * @throws Error on timeout
   */
  async heard<K extends DashboardEvent['kind']>(
    kind: K,
    is: (news: Extract<DashboardEvent, { kind: K }>) => boolean,
    timeoutMs: number,
  ): Promise<Extract<DashboardEvent, { kind: K }>> {
    for (const endMs = performance.now() + timeoutMs; performance.now() < endMs; await sleep(50)) {
      const found = this.news.find(
        (news): news is Extract<DashboardEvent, { kind: K }> =>
          news.kind === kind && is(news as never),
      );
      if (found !== undefined) return found;
    }
    throw new Error(
      `The dashboard did not send the expected message within ${timeoutMs} ms (${kind}).`,
    );
  }

  async #listen(): Promise<void> {
    const { signal } = this.#leaving;
    const response = await fetch(`${this.#url}stream`, { headers: this.#headers, signal });
    let rest = '';
    for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      const lines = (rest + chunk).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) this.news.push(JSON.parse(line) as DashboardEvent);
    }
  }
}
