import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { operatorToken } from '../../common/deployment/operator-api.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { TEST_PASSWORDS } from '../../testing/harness/servers.ts';
import type { Operator } from '../operator.ts';
import type { OperatorView } from '../view.ts';

/** An operator's HTTP interface, as the CLI and Prometheus use it. */
export interface OperatorClient {
  readonly metrics: () => Promise<string>;
  readonly status: () => Promise<OperatorView>;
  /** Waits for a status that satisfies a condition, and returns it. */
  readonly statusWhen: (
    what: string,
    holds: (status: OperatorView) => boolean,
  ) => Promise<OperatorView>;
  readonly order: (path: string, body?: unknown) => Promise<{ ok: boolean; text: string }>;
}

/** Starts an in-process operator's HTTP server on loopback, and returns a client for it. */
export async function clientOf({ server }: Operator): Promise<OperatorClient> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const status = async (): Promise<OperatorView> =>
    (await (await fetch(`${url}/status`)).json()) as OperatorView;
  return {
    status,
    metrics: async () => (await fetch(`${url}/metrics`)).text(),
    statusWhen: async (what, holds) => {
      let last = await status();
      const why = (): string => JSON.stringify({ ...last, events: last.events.slice(-5) });
      await waitFor(
        what,
        async () => {
          await new Promise((resolve) => setTimeout(resolve, 100));
          return holds((last = await status()));
        },
        { ...STRICT, timeoutMs: 40_000, why },
      );
      return last;
    },
    order: async (path, body = {}) => {
      const headers = { authorization: `Bearer ${operatorToken(TEST_PASSWORDS.operator)}` };
      const request = { method: 'POST', headers, body: JSON.stringify(body) };
      const response = await fetch(url + path, request);
      return (await response.json()) as { ok: boolean; text: string };
    },
  };
}
