import {
  isOfShard,
  type DashboardEvent,
  type GatewayView,
  type Hello,
  type Load,
  type LogEntry,
  type Offer,
  type Part,
  type Verdict,
  type View,
} from '../protocol.ts';
import { TrafficMemory } from './traffic.ts';

/** Sorts `web-2` before `web-10`. */
export const byName: (a: string, b: string) => number = new Intl.Collator('en', { numeric: true })
  .compare;

/** The latest event of each kind. The page draws these, and derives no state from their order. */
export class Received {
  hello: Hello | undefined;
  /** The status of each shard. That of shard 0 also has the components that all shards share. */
  readonly shards = new Map<number, Offer & { readonly view: View }>();
  /** The shard that the diagram shows. */
  selected = 0;
  log: readonly LogEntry[] = [];
  gateway: GatewayView | null = null;
  load: Load = 'gentle';
  loadRefusal: string | undefined;
  verdict: Verdict | null = null;
  /** The last problem of the test clients. */
  clientProblem: string | undefined;
  readonly traffic = new TrafficMemory();

  apply(news: DashboardEvent): void {
    if (news.kind === 'hello') {
      Object.assign(this, { hello: news, log: [], gateway: null, verdict: null });
      this.clientProblem = undefined;
      this.shards.clear();
    }
    if (news.kind === 'status') this.shards.set(news.shard ?? 0, news);
    if (news.kind === 'log') this.log = news.entries;
    if (news.kind === 'gateway') this.gateway = news.gateway;
    if (news.kind === 'load') [this.load, this.loadRefusal] = [news.load, news.refusal];
    if (news.kind === 'verdict') [this.verdict, this.clientProblem] = [news.verdict, news.problem];
    if (news.kind === 'traffic') this.traffic.add(news.at, news.moments);
  }

  /** What `holdfast status` shows. */
  get whole(): View | undefined {
    return this.shards.get(0)?.view;
  }

  /** What `holdfast status` shows for the selected shard. */
  get own(): View | undefined {
    return this.shards.get(this.selected)?.view;
  }

  /** The shared components, and those of the selected shard. */
  get parts(): readonly Part[] {
    return [
      ...(this.whole?.parts ?? []).filter(({ name }) => !isOfShard(name)),
      ...(this.own?.parts ?? []).filter(({ name }) => isOfShard(name)),
    ];
  }

  part(name: string): Part | undefined {
    return this.parts.find((part) => part.name === name);
  }

  /** The components of a kind, such as `mysql`. */
  ofKind(kind: string): readonly Part[] {
    const parts = this.parts.filter(({ name }) => name.startsWith(kind));
    return parts.toSorted((a, b) => byName(a.name, b.name));
  }

  offerFor(name: string): Offer {
    return this.shards.get(isOfShard(name) ? this.selected : 0) ?? {};
  }

  /** Whether this viewer can inject any fault. */
  get mayAct(): boolean {
    return (this.shards.get(0)?.faults ?? []).length > 0;
  }

  /** Puts the shard before a text that starts with a component of a shard, if there are several. */
  withShard(text: string, shard: number = this.selected): string {
    return this.whole?.shards !== undefined && isOfShard(text) ? `Shard ${shard}: ${text}` : text;
  }

  get connections(): number {
    return (this.gateway?.processes ?? []).reduce((sum, one) => sum + one.connections, 0);
  }

  /** The stack has no HTTP service, and so the dashboard has no test clients. */
  get isDatabaseOnly(): boolean {
    const { parts = [] } = this.whole ?? {};
    const hasService = parts.some(({ name }) => /^(nginx|web)/.test(name));
    return parts.length > 0 && !hasService;
  }

  /** The test clients have not run, so there are no figures about requests to the API. */
  get isUnmeasured(): boolean {
    return this.isDatabaseOnly || (this.load === 'off' && this.verdict === null);
  }
}
