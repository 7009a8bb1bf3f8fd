import { LOOPBACK } from '../../../common/names.ts';
import { repeatQuery } from '../load/sysbench.ts';
import { directTo } from '../peers/cluster.ts';
import { holdfast } from '../peers/holdfast.ts';
import { startHaproxy, startPipes } from '../peers/proxies.ts';
import { startRouter } from '../peers/router.ts';
import { measure, type Peer, throughputRow } from '../peers/throughput.ts';
import type { Case } from '../rounds.ts';
import type { TestBed } from '../servers/test-bed.ts';

const CLIENTS = 4;
const [GATEWAY, HAPROXY, PIPE] = ['gateway', 'HAProxy', 'Node.js pipe'] as const;
const [ROUTER, DIRECT] = ['MySQL Router', 'direct'] as const;

/**
 * Returns the ways to connect to one primary, in benchmark order. The gateway runs between the two
 * proxies with which it is compared, so that all three run under similar conditions.
 */
async function proxies(testBed: TestBed): Promise<readonly Peer[]> {
  const cluster = await holdfast(testBed);
  const { primary, endpoint } = await cluster.healthy();
  const target = { port: primary.port, password: cluster.password };
  return await testBed.part(`proxies for ${target.port}`, async () => {
    const haproxy = await startHaproxy(testBed, target);
    const pipes = await startPipes(testBed, target, endpoint.pids.length);
    const destinations = `${LOOPBACK}:${target.port}`;
    const router = await startRouter(testBed, target.password, { destinations });
    return [
      { what: DIRECT, cluster, via: directTo },
      { what: HAPROXY, cluster, via: () => haproxy },
      { what: PIPE, cluster, via: () => pipes, hasJit: true },
      { what: GATEWAY, cluster, hasJit: true },
      { what: ROUTER, cluster, via: () => router },
    ];
  });
}

/** Builds a benchmark case that compares the gateway with other proxies. */
const proxyCase = (name: string, title: string, script: readonly string[]): Case => ({
  name,
  suite: 'peers',
  says: `${title}, ${CLIENTS} clients: the gateway and other proxies in front of one primary`,
  run: async (context) => {
    const runs = await measure(context, await proxies(context.testBed), {
      script,
      clients: CLIENTS,
    });
    return [
      throughputRow(runs, GATEWAY, ROUTER, ['≥', 1]),
      throughputRow(runs, GATEWAY, PIPE),
      ...[HAPROXY, ROUTER, PIPE].map((what) => throughputRow(runs, what, DIRECT)),
      throughputRow(runs, DIRECT),
    ];
  },
});

export const PROXY_CASES: readonly Case[] = [
  proxyCase('gateway-select', 'sysbench oltp_point_select', ['oltp_point_select']),
  proxyCase('gateway-read-write', 'sysbench oltp_read_write', ['oltp_read_write']),
  proxyCase(
    'gateway-rows',
    'results of 5,000 rows',
    repeatQuery('SELECT c FROM sbtest1 WHERE id BETWEEN 1 AND 5000'),
  ),
  proxyCase(
    'gateway-connect',
    'a connection for each query',
    repeatQuery('SELECT c FROM sbtest1 WHERE id = 1', '--connect=on'),
  ),
];
