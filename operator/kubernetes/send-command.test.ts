import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { operatorToken } from '../../common/deployment/operator-api.ts';
import { startCli } from '../../drills/harness/cli.ts';
import { requestFor } from './order-aliases.ts';

const LIMIT = { timeout: 30_000 };

/** Runs `send-command.ts /switchover {}` against the given port, and returns its output. */
const switchover = async (port: number): Promise<string> =>
  (
    await promisify(execFile)(
      process.execPath,
      [join(import.meta.dirname, 'send-command.ts'), '/switchover', '{}'],
      { env: { MYSQL_OPERATOR_PASSWORD: 'x', OPERATOR_PORT: String(port) }, timeout: 20_000 },
    )
  ).stdout;

test(
  "prints the operator's response, or an error with a remedy if the operator is unreachable",
  LIMIT,
  async () => {
    const server = createServer(
      ({ method, url, headers }, response) =>
        void response.end(JSON.stringify([method, url, headers.authorization])),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    assert.equal(await switchover(port), `["POST","/switchover","Bearer ${operatorToken('x')}"]\n`);
    server.closeAllConnections();
    await once(server.close(), 'close');
    await assert.rejects(
      switchover(port),
      (error: { code: unknown; stderr: string }) =>
        error.code === 1 && /ECONNREFUSED.*Check the status before you retry/.test(error.stderr),
    );
  },
);

test(
  'accepts the command syntax of release 0.1.0, with the same output and exit codes',
  LIMIT,
  async (t) => {
    const server = createServer((request, response) => {
      void text(request).then((body) => {
        const received = `${request.method} ${request.url} ${body}`.trim();
        if (body.includes('mysql-9')) response.statusCode = 409;
        const isOffer = received === 'POST /failover';
        const json = request.url === '/status' ? { epoch: 3 } : { text: received };
        response.end(JSON.stringify(isOffer ? { ...json, plan: 'p1' } : json));
      });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => server.close());
    const { port } = server.address() as AddressInfo;
    const env = { MYSQL_OPERATOR_PASSWORD: 'x', OPERATOR_PORT: String(port) };
    for (const [command, code, stdout] of [
      ['status', 0, '{\n  "epoch": 3\n}\n'],
      ['switchover mysql-9', 1, 'POST /switchover {"to":"mysql-9"}\n'],
      ['failover', 0, 'POST /failover\nPLAN p1\n'],
      ['pause now', 2, ''],
    ] as const) {
      const main = join(import.meta.dirname, 'send-command.ts');
      const ended = await startCli(command.split(' '), env, main).ended;
      assert.deepEqual([ended.code, ended.stdout], [code, stdout], command);
      assert.match(ended.stderr, code === 2 ? /^Usage: / : /^Warning: .+ is deprecated/);
    }
  },
);

test('translates the command syntax of release 0.1.0 to operator API requests', () => {
  for (const [command, request] of [
    ['switchover', ['/switchover', '{}']],
    ['pause', ['/pause']],
    ['resume', ['/resume']],
    ['failover --accept-loss p1', ['/failover', '{"plan":"p1"}']],
    ['failover --accept-loss=p1', ['/failover', '{"plan":"p1"}']],
    ['failover --accept-loss', undefined],
    ['switchover --help', undefined],
    ['kill', undefined],
  ] as const) {
    assert.deepEqual(requestFor(command.split(' ')), request, command);
  }
});
