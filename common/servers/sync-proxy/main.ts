/*
 * The sync proxy runs beside each MySQL member. A replica connects to its source through it, and
 * the proxy syncs the relay log before it forwards an acknowledgment. Many transactions thus share
 * one sync: see docs/internals/durability.md.
 *
 * - connection.ts: forwards one replication connection
 * - frames.ts: finds the end of the last whole acknowledgment
 * - relay-log.ts: syncs the relay log's files
 * - read-back.ts: finds failed writes whose error the proxy has missed
 * - monitor.ts, failures.ts: sync latency and failures, which the operator polls
 * - mysqld-exit.ts: tells the operator that mysqld is exiting
 * - readiness.ts: the member's readiness, which the kubelet polls
 *
 * It imports no packages, because its memory adds to that of every member.
 */

import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:net';
import { port, readConfig, textSetting, type Config } from '../../config/environment.ts';
import { MEMBERS_SETTING } from '../../mysql/members.ts';
import {
  isLoopback,
  MYSQLD_EXIT,
  proxyRoutes,
  type SyncProxyReport,
} from '../../mysql/sync-proxy.ts';
import { LOOPBACK } from '../../names.ts';
import { jsonRoute, probeRoute, statusServer } from '../../system/status-server.ts';
import { forward } from './connection.ts';
import { SyncFailures } from './failures.ts';
import { SyncMonitor } from './monitor.ts';
import { EXIT_PIPE_VARIABLE, untilPipeCloses, untilProcessExits } from './mysqld-exit.ts';
import { READINESS_PATH, READINESS_VARIABLE, readReadiness } from './readiness.ts';

const SETTINGS = {
  member: textSetting('MYSQL_MEMBER', 'name of the member beside which this proxy runs'),
  members: MEMBERS_SETTING,
  directory: textSetting('MYSQL_DATA_DIRECTORY', "the member's data directory"),
  stateFile: textSetting('SYNC_PROXY_STATE_FILE', 'file that records failed syncs across restarts'),
  readinessFile: textSetting(
    READINESS_VARIABLE,
    "in a pod, the file with the member's readiness",
    '',
  ),
  exitPipe: textSetting(
    EXIT_PIPE_VARIABLE,
    'in a pod, the named pipe that is open until mysqld begins to exit',
    '',
  ),
  host: textSetting(
    'HOST',
    'listen address of the status endpoint; if it is a loopback address, also of the other ports',
    LOOPBACK,
  ),
  port: {
    variable: 'SYNC_PROXY_PORT',
    parse: port,
    meaning: 'port of the status endpoint; the following ports forward to the other members',
  },
} as const;

/** pino's log levels, since the log has the same format as those of the other programs. */
const LEVELS = { info: 30, error: 50 } as const;

function log(level: keyof typeof LEVELS, msg: string): void {
  const entry = { level: LEVELS[level], time: Date.now(), name: 'sync-proxy', msg };
  process.stdout.write(`${JSON.stringify(entry)}\n`);
}

async function listen(server: Server, host: string, at: number): Promise<Server> {
  await once(server.listen(at, host), 'listening');
  return server;
}

/** How long a pending request may be idle before TCP checks that its client still exists, ms. */
const KEEP_ALIVE_MS = 60_000;

async function reportExit(
  response: ServerResponse,
  { exitPipe, directory }: Config<typeof SETTINGS>,
): Promise<void> {
  const closed = new AbortController();
  response.on('close', () => closed.abort()).socket?.setKeepAlive(true, KEEP_ALIVE_MS);
  try {
    if (exitPipe === '') await untilProcessExits(directory, closed.signal);
    else await untilPipeCloses(exitPipe, closed.signal);
    response.end(MYSQLD_EXIT.body);
  } catch (error) {
    response.writeHead(503).end(`${(error as Error).message}\n`);
  }
}

async function main(config: Config<typeof SETTINGS>): Promise<void> {
  const { member, members, directory } = config;
  if (!members.some(({ name }) => name === member))
    throw new Error(`MYSQL_MEMBER is ${member}, which MYSQL_MEMBERS does not list.`);
  const monitor = new SyncMonitor(new SyncFailures(config.stateFile));
  const host = isLoopback(config.host) ? config.host : LOOPBACK;
  const routes = proxyRoutes(member, members, { host, port: config.port });
  const servers = await Promise.all(
    routes.map(({ proxy, source }) => {
      const server = createServer({ noDelay: true }, (replica) => {
        forward(replica, { source, directory, monitor }).catch((error: unknown) =>
          log('error', `Closed the replication connection: ${(error as Error).message}`),
        );
      });
      return listen(server, proxy.host, proxy.port);
    }),
  );
  let isStopping = false;
  const status = statusServer({
    '/healthz': probeRoute(),
    '/status': jsonRoute((): SyncProxyReport => ({ ...monitor.report(), isStopping })),
    [READINESS_PATH]: (_, response) => {
      const readiness = readReadiness(config.readinessFile);
      response.writeHead(readiness === 'ready' ? 200 : 503).end(`${readiness}\n`);
    },
    [MYSQLD_EXIT.path]: (_, response) => reportExit(response, config),
  });
  await listen(status, config.host, config.port);
  log('info', `sync proxy of ${member} started`);
  await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
  // Keep forwarding until mysqld disconnects. Kubernetes signals all containers of a pod at once.
  isStopping = true;
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
}

// A full disk must not end the process when it logs.
process.stdout.on('error', () => undefined);
try {
  await main(readConfig(SETTINGS, process.env));
  process.exit(0);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exit(1);
}
