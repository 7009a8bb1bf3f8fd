import { timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { ConfigError } from '../../../common/config/environment.ts';
import type { Store, Versioned } from '../../../common/deployment/store.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { LOOPBACK } from '../../../common/names.ts';
import type { MysqlPrograms } from '../../../common/servers/programs/installed.ts';
import { UsageError } from '../../../common/terminal/command.ts';
import type { Report } from '../../../data/migrate/process/supervisor.ts';
import type { Logins } from '../../../data/migrate/state.ts';
import type { OperationRecord, RecordStore } from '../../maintenance/record.ts';
import type { StackStatus } from '../../status/view.ts';
import { takenText } from './free-ports.ts';
import type { ReloadReport, ReloadRequest } from './reload.ts';

/** The supervisor's control API for the CLI. */
export interface Control {
  readonly status: () => Promise<StackStatus>;
  readonly migration: () => Promise<Report>;
  /** The bearer token that all POST requests must present. */
  readonly token: () => string;
  /**
   * Applies changed settings to the running stack.
   * @returns a summary for the user
   */
  readonly reload: (
    request: ReloadRequest,
    send: (report: ReloadReport) => void,
  ) => Promise<string>;
  /** Checks that the members can be upgraded to these MySQL binaries, and rejects otherwise. */
  readonly checkUpgrade: (to: MysqlPrograms) => Promise<void>;
  readonly writeRecord: RecordStore['write'];
  readonly writeLogins: Store<Logins>['write'];
}

const CHANGES = ['POST /reload', 'POST /upgrade', 'POST /operation', 'POST /migration'];

function reply(response: ServerResponse, status: number, body: object): void {
  response
    .writeHead(status, { 'content-type': 'application/json' })
    .end(`${JSON.stringify(body)}\n`);
}

function isAuthorized({ headers }: IncomingMessage, token: string): boolean {
  const given = Buffer.from(headers.authorization ?? '');
  const expected = Buffer.from(`Bearer ${token}`);
  return given.length === expected.length && timingSafeEqual(given, expected);
}

function failureOf(error: unknown): ReloadReport {
  const { message } = error as Error;
  if (error instanceof ConfigError)
    return { error: message, code: 'INVALID_CONFIG', problems: error.problems };
  return {
    error: message,
    code: error instanceof Problem || error instanceof UsageError ? error.code : 'FAILED',
  };
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  control: Control,
): Promise<void> {
  const route = `${request.method} ${request.url}`;
  if (route === 'GET /status') return reply(response, 200, await control.status());
  if (route === 'GET /metrics') {
    const { sendMetrics } = await import('../../../data/migrate/process/metrics.ts');
    return await sendMetrics(response, await control.migration());
  }
  if (!CHANGES.includes(route))
    return reply(response, 404, {
      detail: `Expected GET /status, GET /metrics, ${CHANGES.join(', ')}.`,
    });
  if (!isAuthorized(request, control.token()))
    return reply(response, 401, { detail: 'The token is missing or invalid.' });
  const body = (await json(request)) as object;
  response.writeHead(200, { 'content-type': 'application/x-ndjson' });
  // Streams progress to the client. The requested operation continues even if the client
  // disconnects.
  const send = (report: ReloadReport): void => void response.write(`${JSON.stringify(report)}\n`);
  const change = async (): Promise<string> => {
    if (route === 'POST /upgrade') {
      await control.checkUpgrade((body as { check: MysqlPrograms }).check);
      return 'Checked.';
    }
    if (route === 'POST /operation') {
      const { value, version } = body as Versioned<OperationRecord>;
      return (await control.writeRecord(value, version)) ? 'written' : 'conflict';
    }
    if (route === 'POST /migration') {
      const { value, version } = body as Versioned<Logins>;
      return (await control.writeLogins(value, version)) ? 'written' : 'conflict';
    }
    return await control.reload(body as ReloadRequest, send);
  };
  send(await change().then((done) => ({ done }), failureOf));
  response.end();
}

/**
 * Serves `GET /status`, `GET /metrics` and the {@link CHANGES} on loopback.
 * @param port also acts as a lock, so that only one supervisor runs for each base port
 * @throws Problem when the port is in use
 */
export async function serveControl(port: number, control: Control): Promise<Server> {
  const server = createServer((request, response) => {
    respond(request, response, control).catch(({ message }: Error) =>
      reply(response, 500, { detail: message }),
    );
  });
  server.listen({ port, host: LOOPBACK, exclusive: true });
  try {
    await once(server, 'listening');
    return server;
  } catch (cause) {
    const taken = [{ port, name: 'the supervisor' }];
    throw new Problem(takenText(taken, 'HOLDFAST_BASE_PORT=NUMBER'), {
      cause,
      code: 'PORT_IN_USE',
    });
  }
}
