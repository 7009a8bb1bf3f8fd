import { setTimeout as sleep } from 'node:timers/promises';
import { createConnection, type Connection } from 'mysql2';
import { LOOPBACK } from '../../../common/names.ts';
import { peakRss } from '../large/usage.ts';
import { rowOf, type Row } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { APPLICATION, application, startLoneGateway } from '../servers/application.ts';

const LIMIT_MB = 200;
const CONNECTIONS = 2000;
const LOGINS_AT_ONCE = 8;
/** 10,000 rows of 100 kB. */
const GIGABYTE = `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100)
  SELECT CAST(REPEAT('x', 100000) AS BINARY) AS bytes FROM n a, n b`;
/** The slow client pauses this long after every 100 MB. */
const PAUSE_MS = 1000;

function peakOf(pid: number, what: string): Row {
  const limit = { what: 'limit', values: [LIMIT_MB], target: ['≤', 1] } as const;
  return rowOf(what, 'MB', [peakRss(pid) ?? NaN], limit);
}

async function readSlowly(connection: Connection, signal: AbortSignal): Promise<void> {
  let rows = 0;
  for await (const _ of connection.query(GIGABYTE).stream())
    if (rows++ % 1000 === 0) await sleep(PAUSE_MS, undefined, { signal });
  if (rows !== 10_000) throw new Error(`The result had ${rows} rows instead of 10,000`);
}

async function measure({ testBed, signal, say }: BenchContext): Promise<readonly Row[]> {
  const { password } = await application(testBed);
  const { pid, port } = await startLoneGateway(testBed);
  const connections: Connection[] = [];
  const connect = (): Connection => {
    const login = { host: LOOPBACK, port, user: APPLICATION, password, database: APPLICATION };
    const connection = createConnection({ ...login, allowPublicKeyRetrieval: true });
    connections.push(connection.on('error', () => undefined));
    return connection;
  };
  try {
    say('streaming 1 GB');
    await readSlowly(connect(), signal);
    const afterResult = peakOf(pid, 'peak RSS, 1 GB result');
    say(`opening ${CONNECTIONS} connections`);
    const open = async (): Promise<void> => {
      while (connections.length < CONNECTIONS && !signal.aborted) await connect().promise().ping();
    };
    await Promise.all(Array.from({ length: LOGINS_AT_ONCE }, open));
    for (const connection of connections) await connection.promise().ping();
    signal.throwIfAborted();
    return [afterResult, peakOf(pid, 'peak RSS, after adding 2,000 idle connections')];
  } finally {
    for (const connection of connections) connection.destroy();
  }
}

export const gatewayMemory: Case = {
  name: 'gateway-memory',
  says: 'memory of one gateway: a 1 GB result to a slow client, then 2,000 connections (Linux)',
  run: measure,
};
