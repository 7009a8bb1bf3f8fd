import { resetTable, runWorkload } from '../load/sysbench.ts';
import { holdfast, type Holdfast } from '../peers/holdfast.ts';
import { writeGap } from '../peers/kill.ts';
import { memberMegabytes } from '../peers/memory.ts';
import { measure, type Peer, throughputRow, withoutProxy } from '../peers/throughput.ts';
import { rowOf } from '../results.ts';
import { type Case, inRounds } from '../rounds.ts';
import { logIn } from '../servers/application.ts';
import type { TestBed } from '../servers/test-bed.ts';
import { onSlowDisk, shortened } from './variants.ts';

const SHARED = {
  suite: 'peers',
  notInProduction: 'its suite freezes the gateways of the idle cluster',
} as const;

/** How much more memory a member may use than the baseline's: 64 MiB. */
const MORE_MEGABYTES = (64 * 2 ** 20) / 1e6;

type HoldfastPeer = Peer & { readonly cluster: Holdfast };

const bothClusters = async (
  testBed: TestBed,
  what: string,
  baseline: string,
): Promise<readonly [HoldfastPeer, HoldfastPeer]> => [
  { what, cluster: await holdfast(testBed), hasJit: true },
  { what: 'baseline', cluster: await holdfast(testBed, 'synced', baseline), hasJit: true },
];

/** The required ratios to the baseline's throughput. Without `direct`, that route is not measured. */
interface Targets {
  readonly gateway: number;
  readonly direct?: number;
}

const inserts = (baseline: string, clients: number, { gateway, direct }: Targets): Case => ({
  ...SHARED,
  name: `insert-${clients}`,
  says: `sysbench oltp_insert, ${clients === 1 ? '1 client' : `${clients} clients`}, compared with the baseline checkout`,
  run: async (context) => {
    const [own, other] = await bothClusters(context.testBed, 'inserts', baseline);
    const routes: { own: Peer; other: Peer; target: number }[] = [{ own, other, target: gateway }];
    if (direct !== undefined)
      routes.push({ own: withoutProxy(own), other: withoutProxy(other), target: direct });
    const peers = routes.flatMap((route) => [route.own, route.other]);
    const runs = await measure(context, peers, { script: ['oltp_insert'], clients });
    return routes.flatMap((route) => [
      throughputRow(runs, route.own.what, route.other.what, ['≥', route.target]),
      throughputRow(runs, route.other.what),
    ]);
  },
});

const memory = (baseline: string): Case => ({
  ...SHARED,
  name: 'member-memory',
  says: 'memory of the largest member and its sync proxy after each second of 64 inserters, compared with the baseline checkout',
  run: async (context) => {
    const { testBed } = context;
    const peers = await bothClusters(testBed, 'member', baseline);
    for (const { cluster } of peers) {
      const login = { port: (await cluster.healthy()).primary.port, password: cluster.password };
      await logIn(login);
      await resetTable(testBed, login);
    }
    const [own = [], other = []] = await inRounds(peers, context, async ({ cluster }) => {
      const topology = await cluster.healthy();
      const login = { port: topology.endpoint.port, password: cluster.password };
      await runWorkload(testBed, login, { script: ['oltp_insert'], clients: 64 }, 1);
      return { PSS: memberMegabytes(topology, 'Pss'), RSS: memberMegabytes(topology, 'Rss') };
    });
    return (['PSS', 'RSS'] as const).map((key) =>
      rowOf(
        key,
        'MB',
        own.map((sample) => sample[key]),
        {
          what: 'baseline + 64 MiB',
          values: other.map((sample) => sample[key] + MORE_MEGABYTES),
          target: ['≤', 1],
        },
      ),
    );
  },
});

const selects = (baseline: string): Case => ({
  ...SHARED,
  name: 'point-select',
  says: 'sysbench oltp_point_select, 4 clients through the gateway, compared with the baseline checkout',
  run: async (context) => {
    const peers = await bothClusters(context.testBed, 'selects', baseline);
    const runs = await measure(context, peers, { script: ['oltp_point_select'], clients: 4 });
    return [
      throughputRow(runs, 'selects', 'baseline', ['≥', 0.9]),
      throughputRow(runs, 'baseline'),
    ];
  },
});

const gap = (baseline: string, cause: 'kill' | 'switchover'): Case => ({
  ...SHARED,
  name: cause === 'kill' ? 'gateway-write-gap' : 'switchover-write-gap',
  says: `write gap at ${cause === 'kill' ? 'kill -9 of the primary' : 'a switchover'}, 1 client through the gateway, compared with the baseline checkout`,
  run: async (context) => {
    const peers = await bothClusters(context.testBed, 'write gap', baseline);
    // Resume both clusters, so that every run shares the machine with one idle cluster.
    for (const { cluster } of peers) await cluster.healthy();
    const [own = [], values = []] = await inRounds(peers, context, ({ cluster }) =>
      writeGap(cluster, context.signal, cause === 'kill' ? undefined : cluster.switchover),
    );
    return [
      rowOf('write gap', 'ms', own, { what: 'baseline', values, target: ['≤', 1.15] }),
      rowOf('baseline', 'ms', values),
    ];
  },
});

/** The baseline comparisons without the web tier. Their targets assume a checkout of 0.4.0. */
export const sqlBesideBaseline = (baseline: string): readonly Case[] => [
  onSlowDisk(inserts(baseline, 64, { gateway: 3, direct: 4 })),
  onSlowDisk(shortened(inserts(baseline, 1, { gateway: 1 }))),
  inserts(baseline, 32, { gateway: 1.3 }),
  ...(process.platform === 'linux' ? [memory(baseline)] : []),
  selects(baseline),
  gap(baseline, 'kill'),
  gap(baseline, 'switchover'),
];
