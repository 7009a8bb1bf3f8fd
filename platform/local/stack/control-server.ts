import { once } from 'node:events';
import type { Server } from 'node:http';
import { json } from 'node:stream/consumers';
import { ConfigError } from '../../../common/config/environment.ts';
import type { Store, Versioned } from '../../../common/deployment/store.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { LOOPBACK } from '../../../common/names.ts';
import type { MysqlPrograms } from '../../../common/servers/programs/installed.ts';
import {
  authorize,
  jsonRoute,
  metricsRoute,
  statusServer,
  type Route,
} from '../../../common/system/status-server.ts';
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

function failureOf(error: unknown): ReloadReport {
  const { message } = error as Error;
  if (error instanceof ConfigError)
    return { error: message, code: 'INVALID_CONFIG', problems: error.problems };
  return {
    error: message,
    code: error instanceof Problem || error instanceof UsageError ? error.code : 'FAILED',
  };
}

type Change<Body> = (body: Body, send: (report: ReloadReport) => void) => Promise<string>;

function routesOf(control: Control): Readonly<Record<string, Route>> {
  // Streams progress to the client. The change continues even if the client disconnects.
  const changeRoute =
    <Body>(change: Change<Body>): Route =>
    async (request, response) => {
      authorize(request, control.token());
      const body = (await json(request)) as Body;
      response.writeHead(200, { 'content-type': 'application/x-ndjson' });
      const send = (report: ReloadReport): void =>
        void response.write(`${JSON.stringify(report)}\n`);
      try {
        send({ done: await change(body, send) });
      } catch (error) {
        send(failureOf(error));
      }
      response.end();
    };
  return {
    '/status': jsonRoute(() => control.status()),
    '/metrics': metricsRoute(async () => {
      const { migrationMetrics } = await import('../../../data/migrate/process/metrics.ts');
      return await migrationMetrics(await control.migration()).metrics();
    }),
    '/reload': changeRoute<ReloadRequest>((body, send) => control.reload(body, send)),
    '/upgrade': changeRoute<{ readonly check: MysqlPrograms }>(async ({ check }) => {
      await control.checkUpgrade(check);
      return 'Checked.';
    }),
    '/operation': changeRoute<Versioned<OperationRecord>>(async ({ value, version }) =>
      (await control.writeRecord(value, version)) ? 'written' : 'conflict',
    ),
    '/migration': changeRoute<Versioned<Logins>>(async ({ value, version }) =>
      (await control.writeLogins(value, version)) ? 'written' : 'conflict',
    ),
  };
}

/**
 * Serves the control API on loopback.
 * @param port also acts as a lock, so that only one supervisor runs for each base port
 * @throws Problem when the port is in use
 */
export async function serveControl(port: number, control: Control): Promise<Server> {
  const server = statusServer(routesOf(control));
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
