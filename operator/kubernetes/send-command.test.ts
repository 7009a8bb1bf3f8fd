import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { operatorToken } from '../../common/deployment/operator-api.ts';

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
