import type { Durability } from '../../../common/mysql/durability.ts';
import type { Workload } from '../load/sysbench.ts';
import { groupReplication } from '../peers/group-replication.ts';
import { holdfast } from '../peers/holdfast.ts';
import { writeGap } from '../peers/kill.ts';
import { LABELS } from '../peers/labels.ts';
import { oneServer } from '../peers/stock.ts';
import { measure, type Peer, throughputRow, withoutProxy } from '../peers/throughput.ts';
import { type RatioGoal, rowOf } from '../results.ts';
import { type Case, inRounds } from '../rounds.ts';
import type { TestBed } from '../servers/test-bed.ts';
import { PROXY_CASES } from './gateway.ts';
import { onSlowDisk, shortened } from './variants.ts';

/**
 * Starts the replicated clusters, each behind its proxy, and returns them in measurement order.
 * Group Replication is in the middle, so that it is measured close in time to both holdfast
 * clusters that are compared with it.
 */
const replicatedPeers = async (testBed: TestBed): Promise<readonly [Peer, Peer, Peer]> => [
  { what: LABELS.synced, cluster: await holdfast(testBed), hasJit: true },
  { what: LABELS.group, cluster: await groupReplication(testBed) },
  { what: LABELS.received, cluster: await holdfast(testBed, 'received'), hasJit: true },
];

/**
 * Builds a benchmark that compares the sysbench throughput of holdfast, Group Replication and one
 * stock server.
 * @param targets the required ratio of each durability mode's throughput to Group Replication's.
 * Like `received`, Group Replication does not wait for an fsync on a second member.
 */
const throughput = (
  name: string,
  workload: Workload,
  targets: Partial<Record<Durability, RatioGoal>> = {},
): Case => ({
  name,
  suite: 'peers',
  notInProduction: 'its other clusters would not have the same conditions',
  says:
    `sysbench ${workload.script.join(' ')}, ${workload.clients === 1 ? '1 client' : `${workload.clients} clients`}: ` +
    'holdfast, Group Replication and one stock server',
  run: async (context) => {
    const [synced, group, received] = await replicatedPeers(context.testBed);
    const stock = { what: LABELS.stock, cluster: await oneServer(context.testBed) };
    const direct = [withoutProxy(synced), withoutProxy(received)] as const;
    const peers = [stock, direct[0], synced, group, received, direct[1]];
    const runs = await measure(context, peers, workload);
    return [
      throughputRow(runs, synced.what, group.what, targets.synced),
      throughputRow(runs, received.what, group.what, targets.received),
      ...[...direct, group].map(({ what }) => throughputRow(runs, what, stock.what)),
      throughputRow(runs, stock.what),
    ];
  },
});

const kill: Case = {
  name: 'peers-kill',
  notInProduction: 'its other clusters would not have the same conditions',
  suite: 'peers',
  says: 'write gap at kill -9 of the primary, 1 client: holdfast and Group Replication',
  run: async (context) => {
    const [synced = [], group = [], received = []] = await inRounds(
      await replicatedPeers(context.testBed),
      context,
      ({ cluster }) => writeGap(cluster, context.signal),
    );
    const beside = { what: LABELS.group, values: group, target: ['≤', 1 / 40] } as const;
    return [
      rowOf(LABELS.synced, 'ms', synced, beside),
      rowOf(LABELS.received, 'ms', received, beside),
      rowOf(LABELS.group, 'ms', group),
    ];
  },
};

/**
 * The benchmarks of `npm run bench -- peers`, in order. The proxy benchmarks run first, before the
 * clusters for the remaining benchmarks are started. The benchmark that kills the primary runs
 * last.
 */
export const PEER_CASES: readonly Case[] = [
  ...PROXY_CASES.map(shortened),
  shortened(throughput('peers-insert-1', { script: ['oltp_insert'], clients: 1 })),
  throughput('peers-insert-32', { script: ['oltp_insert'], clients: 32 }, { received: ['≥', 1] }),
  throughput(
    'peers-read-write',
    { script: ['oltp_read_write'], clients: 8 },
    { received: ['≥', 1] },
  ),
  onSlowDisk(shortened(throughput('peers-insert-1', { script: ['oltp_insert'], clients: 1 }))),
  onSlowDisk(
    throughput('peers-insert-64', { script: ['oltp_insert'], clients: 64 }, { synced: ['≥', 0.8] }),
  ),
  kill,
];
