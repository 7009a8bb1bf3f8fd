import type { VirtualIpView } from '../../common/servers/keepalived/status.ts';
import type { GatewayView, Moment, DashboardEvent, DashboardCommand } from '../protocol.ts';
import { serveDashboard } from '../server/http/server.ts';
import { Recording } from '../server/recording.ts';
import { viewOf } from '../server/view.ts';
import { observed, type Changes, type Counts } from './status.ts';

/** The real dashboard, driven by synthetic events instead of a running stack. */
export interface Scene {
  readonly url: string;
  /** The commands that the browser has sent. */
  readonly commands: readonly DashboardCommand[];
  readonly tell: (news: DashboardEvent) => void;
  /** Shows the status of a shard. Default: shard 0. */
  readonly show: (counts: Counts, changes?: Changes, shard?: number) => void;
  readonly close: () => void;
}

/** Builds a virtual IP status for `count` nginx processes, with a maximum-length address. */
export const virtualIpAt = (holder: number, count: number): VirtualIpView => ({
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
  processes: Array.from({ length: count }, (_, index) => ({
    name: `gateway-${index}`,
    connections: 2000,
  })),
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
  const commands: DashboardCommand[] = [];
  const tell = (news: DashboardEvent): void => recording.add(news);
  tell({ kind: 'hello', at: Date.now(), where: 'machine' });
  tell({ kind: 'verdict', at: Date.now(), verdict: { ...VERDICT, comparedAt: Date.now() } });
  const moments = Array.from({ length: 60 }, () => MOMENT);
  const traffic = setInterval(() => tell({ kind: 'traffic', at: Date.now() - 300, moments }), 250);
  const served = await serveDashboard(0, {
    ...recording.world,
    perform: (command) => Promise.resolve(void commands.push(command)),
  });
  const show: Scene['show'] = (counts, changes, shard = 0) => {
    const [at, view] = [Date.now(), viewOf(observed(counts, changes))];
    tell({ kind: 'status', at, shard, view, faults: ['kill', 'freeze'] });
    if (shard > 0) return;
    tell({
      kind: 'gateway',
      at,
      gateway: counts.gateway === 0 ? null : busyGateway(counts.gateway),
    });
  };
  const close = (): void => {
    clearInterval(traffic);
    served.close();
  };
  return { url: served.link, commands, tell, show, close };
}
