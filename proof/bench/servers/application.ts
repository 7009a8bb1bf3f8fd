import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { membersText } from '../../../common/members.ts';
import { LOOPBACK, USERS } from '../../../common/names.ts';
import { programPath } from '../../../common/paths.ts';
import { Problem } from '../../../common/problem.ts';
import { run } from '../../../common/run.ts';
import { membersFrom, portsFrom } from '../../../platform/local/stack/layout.ts';
import { GATEWAY_NODE_OPTIONS } from '../../../platform/local/stack/specs/programs.ts';
import { freePorts } from '../../../testing/ports.ts';
import { primaryOf } from '../../drills/stack/table.ts';
import { stack } from './stack.ts';
import type { TestBed } from './test-bed.ts';

/* Another application's database in the shared stack, and the ways to reach it. */

/** The name of both the account and its database. */
export const APPLICATION = 'bench';

export interface Application {
  readonly password: string;
  readonly primaryPort: number;
  readonly gatewayPort: number;
}

export const application = (testBed: TestBed): Promise<Application> =>
  testBed.part('application', async () => {
    const { stack: running } = await stack(testBed);
    const { gateway } = await running.status();
    if (gateway === undefined)
      throw new Problem('This case needs the gateway: set gateway.replicas.');
    const primary = await primaryOf(running, testBed.signal);
    const password = randomUUID();
    using root = await running.root(primary);
    await root.query(`CREATE DATABASE ${APPLICATION}`);
    await root.query(`CREATE USER ${APPLICATION} IDENTIFIED BY ?`, [password]);
    await root.query(`GRANT ALL ON ${APPLICATION}.* TO ${APPLICATION}`);
    await root.query('SET GLOBAL max_connections = 2500');
    const primaryPort = portsFrom(running.basePort).mysql(running.memberNames.indexOf(primary));
    return { password, primaryPort, gatewayPort: gateway.port };
  });

/** Starts HAProxy as a TCP proxy for one port. @returns its own port. @throws Problem */
export async function startHaproxy(testBed: TestBed, target: number): Promise<number> {
  await run(['haproxy', '-v']).catch((cause: unknown) => {
    throw new Problem('haproxy is not on PATH. Install it with apt-get or brew.', { cause });
  });
  const [port = 0, healthPort] = await freePorts(2);
  const file = join(testBed.directory('haproxy'), 'haproxy.cfg');
  writeFileSync(
    file,
    `defaults
      timeout connect 5s
      timeout client 60s
      timeout server 60s
    listen mysql
      mode tcp
      bind ${LOOPBACK}:${port}
      server primary ${LOOPBACK}:${target}
    frontend health
      mode http
      bind ${LOOPBACK}:${healthPort}
      monitor-uri /\n`,
  );
  await testBed.start('haproxy', ['haproxy', '-f', file], {}, `http://${LOOPBACK}:${healthPort}/`);
  return port;
}

/** Starts another gateway with a port of its own, so that it gets all connections. */
export async function startLoneGateway(
  testBed: TestBed,
  index = 63,
  env: Readonly<Record<string, string>> = {},
): Promise<{ readonly pid: number; readonly port: number }> {
  const { stack: running } = await stack(testBed);
  const [port = 0, readPort, metricsPort] = await freePorts(3);
  const pid = await testBed.start(
    `lone-gateway-${index}`,
    [process.execPath, ...GATEWAY_NODE_OPTIONS, programPath('gateway/main.ts')],
    {
      HOST: LOOPBACK,
      GATEWAY_INDEX: String(index),
      GATEWAY_PORT: String(port),
      GATEWAY_READ_PORT: String(readPort),
      METRICS_PORT: String(metricsPort),
      MYSQL_MEMBERS: membersText(membersFrom(running.basePort)),
      MYSQL_SERVICE_PASSWORD: running.password(USERS.service),
      ...env,
    },
    `http://${LOOPBACK}:${metricsPort}/healthz`,
  );
  return { pid, port };
}
