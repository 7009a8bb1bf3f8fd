import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../drills/harness/wait.ts';
import type { DashboardEvent, FaultCommand, DashboardCommand, View } from '../protocol.ts';

/** A headless dashboard client that receives events and sends commands like a browser. */
export class Visitor {
  /** All events received so far. */
  readonly news: DashboardEvent[] = [];
  readonly #url: string;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #leaving = new AbortController();

  private constructor(link: string) {
    const [url = '', key = ''] = link.split('#key=');
    [this.#url, this.#headers] = [url, { 'x-holdfast-key': key }];
  }

  /**
   * Connects to a dashboard. The caller must call {@link leave}.
   * @param url may end with the key
   */
  static async at(url: string): Promise<Visitor> {
    const visitor = new Visitor(url);
    const { signal } = visitor.#leaving;
    const response = await fetch(`${visitor.#url}stream`, { headers: visitor.#headers, signal });
    void visitor.#listen(response).catch(() => undefined);
    return visitor;
  }

  leave(): void {
    this.#leaving.abort();
  }

  /**
   * Sends a command.
   * @returns the error message, or an empty string on success
   */
  async submit(command: DashboardCommand): Promise<string> {
    return await (await this.request('POST', 'command', JSON.stringify(command))).text();
  }

  /** Calls a route directly. */
  request(method: string, path: string, body: string | null = null): Promise<Response> {
    return fetch(`${this.#url}${path}`, { method, headers: this.#headers, body });
  }

  /**
   * Sends a command that needs a confirmation.
   * @returns the faults to confirm
   * @throws Error if the server does not ask for one
   */
  async propose(command: DashboardCommand): Promise<readonly FaultCommand[]> {
    const response = await this.request('POST', 'command', JSON.stringify(command));
    if (response.status === 428) return (await response.json()) as readonly FaultCommand[];
    throw new Error(`Expected status 428, got ${response.status}: ${await response.text()}`);
  }

  /**
   * Sends a command, and confirms its faults.
   * @returns the error messages, or an empty string on success
   */
  async confirm(command: DashboardCommand): Promise<string> {
    const faults = await this.propose(command);
    return (await Promise.all(faults.map((fault) => this.submit(fault)))).join('');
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

  /** Waits until the latest status of shard 0 meets a condition. */
  async shows(what: string, is: (view: View) => boolean, timeoutMs: number): Promise<View> {
    let view: View | undefined;
    const isShown = (): boolean => {
      const last = this.news.findLast(({ kind, shard }) => kind === 'status' && shard === 0);
      view = last?.kind === 'status' ? last.view : undefined;
      return view !== undefined && is(view);
    };
    await waitFor(what, isShown, { timeoutMs, why: () => JSON.stringify(view) });
    return view as View;
  }

  async #listen(response: Response): Promise<void> {
    let rest = '';
    for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      const lines = (rest + chunk).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) this.news.push(JSON.parse(line) as DashboardEvent);
    }
  }
}
