import type { GatewayView, Moment, DashboardEvent, Order, Part, VirtualIp } from '../protocol.ts';
import { Recording } from '../server/recording.ts';
import { serveDashboard } from '../server/server.ts';

export type Counts = Readonly<Record<'nginx' | 'web' | 'redis' | 'sentinel' | 'gateway', number>>;

/** The real dashboard, driven by synthetic events instead of a running stack. */
export interface Scene {
  readonly url: string;
  /** The commands that the browser has sent. */
  readonly orders: readonly Order[];
  readonly tell: (news: DashboardEvent) => void;
  /** Changes the numbers of processes. All of them are up afterward. */
  readonly scale: (counts: Counts) => void;
  /** Increases the number of shards. All shards other than shard 0 are reported as healthy. */
  readonly addShards: (count: number) => void;
  readonly close: () => void;
}

const ROLES: Readonly<Record<string, readonly [first: string, other: string]>> = {
  mysql: ['primary', 'replica'],
  redis: ['master', 'replica'],
};

const partsOf = (counts: Counts): readonly Part[] =>
  Object.entries({ ...counts, mysql: 3, operator: 1 }).flatMap(([kind, count]) =>
    Array.from({ length: count }, (_, index) => ({
      name: kind === 'operator' ? kind : `${kind}-${index}`,
      state: 'up',
      role: ROLES[kind]?.[index === 0 ? 0 : 1] ?? '',
      lagSeconds: kind === 'mysql' ? 0.012 : null,
      missing: null,
      clients: kind === 'nginx' ? 48 : null,
    })),
  );

/** Builds a virtual IP status for `count` nginx processes, with a maximum-length address. */
export const virtualIpAt = (holder: number, count: number): VirtualIp => ({
  address: '198.151.100.200',
  holder: `nginx-${holder}`,
  nodes: Array.from({ length: count }, (_, index) => ({
    name: `nginx-${index}`,
    priority: 200 - index * 25,
    state: index === holder ? 'master' : 'backup',
  })),
});

/** Builds a gateway status for `count` processes, with a long address and large counters. */
const busyGateway = (count: number): GatewayView => ({
  address: 'gateway.holdfast-production.svc:3306',
  readAddress: 'gateway.holdfast-production.svc:3307',
  connections: Object.fromEntries(
    Array.from({ length: count }, (_, index) => [`gateway-${index}`, 2000]),
  ),
  waiting: 1234,
  counts: {
    held: 123_456,
    resume: 234_567,
    replay: 12_345,
    committed: 1234,
    abort: 123,
    close: 12,
  },
});

const REASON = 'mysql-0 is the primary, and both replicas acknowledge its writes';

const MOMENT: Moment = { reads: 2, writes: 1, held: 0, slowestRead: 3, slowestWrite: 12 };

const VERDICT = {
  requests: 123_456,
  failed: 0,
  endedWithEdge: 12,
  acknowledged: 41_152,
  writers: 10,
  lost: 0,
  twice: 0,
  wrongReads: 0,
  comparedRows: 600,
  longestPauseMs: 393,
} as const;

export async function openScene(): Promise<Scene> {
  const recording = new Recording();
  const orders: Order[] = [];
  const tell = (news: DashboardEvent): void => recording.add(news);
  tell({
    kind: 'hello',
    at: Date.now(),
    where: 'machine',
    faults: ['kill', 'freeze'],
    hint: '',
    log: [],
  });
  tell({ kind: 'operator', at: Date.now(), epoch: 1, primary: 'mysql-0', reason: REASON });
  tell({ kind: 'verdict', at: Date.now(), verdict: { ...VERDICT, comparedAt: Date.now() } });
  const moments = Array.from({ length: 60 }, () => MOMENT);
  const traffic = setInterval(() => tell({ kind: 'traffic', at: Date.now() - 300, moments }), 250);
  const served = await serveDashboard(0, {
    ...recording.world,
    obey: (order) => Promise.resolve(void orders.push(order)),
  });
  let names: readonly string[] = [];
  const scale = (counts: Counts): void => {
    const before = names;
    const parts = partsOf(counts);
    names = parts.map(({ name }) => name);
    tell({
      kind: 'parts',
      at: Date.now(),
      parts,
      gone: before.filter((one) => !names.includes(one)),
    });
    const gateway = counts.gateway === 0 ? null : busyGateway(counts.gateway);
    tell({ kind: 'gateway', at: Date.now(), gateway });
  };
  const addShards = (count: number): void => shardEvents(count).forEach(tell);
  const close = (): void => {
    clearInterval(traffic);
    served.close();
  };
  return { url: served.link, orders, tell, scale, addShards, close };
}

function* shardEvents(count: number): Generator<DashboardEvent> {
  const at = Date.now();
  const none = { nginx: 0, web: 0, redis: 0, sentinel: 0, gateway: 0 };
  yield { kind: 'shards', at, count };
  for (let shard = 1; shard < count; shard += 1) {
    yield { kind: 'faults', at, shard, faults: ['kill', 'freeze'], hint: '' };
    yield { kind: 'parts', at, shard, parts: partsOf(none) };
    yield { kind: 'operator', at, shard, epoch: 1, primary: 'mysql-0', reason: REASON };
  }
}
