import { randomUUID } from 'node:crypto';
import { Problem } from '../../../common/errors/problem.ts';
import { membersText } from '../../../common/mysql/members.ts';
import { LOOPBACK, USERS } from '../../../common/names.ts';
import { programPath } from '../../../common/paths.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import { connectSql, type SqlSession } from '../../../drills/harness/sql.ts';
import { primaryOf } from '../../../drills/stack/members.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { membersFrom } from '../../../platform/local/stack/layout.ts';
import { GATEWAY_NODE_OPTIONS } from '../../../platform/local/stack/specs/programs.ts';
import { sharedStack } from './stack.ts';
import type { TestBed } from './test-bed.ts';

/*
 * A database and account for benchmarks that use SQL instead of the API, and connection helpers.
 */

/** The name of both the account and its database. */
export const APPLICATION = 'bench';

export interface Login {
  readonly port: number;
  readonly password: string;
}

export const connectApplication = ({ port, password }: Login): Promise<SqlSession> =>
  connectSql({
    host: LOOPBACK,
    port,
    user: APPLICATION,
    password,
    database: APPLICATION,
    allowPublicKeyRetrieval: true,
  });

/** Logs in and out. That also fills the server's authentication cache, which sysbench needs. */
export const logIn = async (login: Login): Promise<void> => (await connectApplication(login)).end();

/** Creates the database and the account. @returns its password */
export async function createApplication(root: SqlSession): Promise<string> {
  const password = randomUUID();
  await root.query(`CREATE DATABASE ${APPLICATION}`);
  await root.query(`CREATE USER ${APPLICATION} IDENTIFIED BY ?`, [password]);
  await root.query(`GRANT ALL ON ${APPLICATION}.* TO ${APPLICATION}`);
  return password;
}

/** Creates the database and the account in a stack. @returns the login through its gateway */
export async function loginTo(stack: Stack, signal: AbortSignal): Promise<Login> {
  const { gateway } = await stack.status();
  if (gateway === undefined)
    throw new Problem('This case needs the gateway: set gateway.replicas.');
  using root = await stack.root(await primaryOf(stack, signal));
  return { port: gateway.port, password: await createApplication(root) };
}

/** The login to the shared stack. */
export const application = (testBed: TestBed): Promise<Login> =>
  testBed.part('application', async () => {
    const stack = await sharedStack(testBed);
    using root = await stack.root(await primaryOf(stack, testBed.signal));
    await root.query('SET GLOBAL max_connections = 3500');
    return await loginTo(stack, testBed.signal);
  });

/** Starts an extra gateway on its own port, so that a single process handles all connections. */
export async function startLoneGateway(
  testBed: TestBed,
): Promise<{ readonly pid: number; readonly port: number }> {
  const running = await sharedStack(testBed);
  const [port = 0, readPort, metricsPort] = await freePorts(3);
  const pid = await testBed.start(
    'lone-gateway',
    [process.execPath, ...GATEWAY_NODE_OPTIONS, programPath('gateway/main.ts')],
    {
      HOST: LOOPBACK,
      GATEWAY_INDEX: '63',
      GATEWAY_PORT: String(port),
      GATEWAY_READ_PORT: String(readPort),
      METRICS_PORT: String(metricsPort),
      MYSQL_MEMBERS: membersText(membersFrom(running.basePort)),
      MYSQL_SERVICE_PASSWORD: running.password(USERS.service),
    },
    `http://${LOOPBACK}:${metricsPort}/healthz`,
  );
  return { pid, port };
}
