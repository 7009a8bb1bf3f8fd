import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../common/mysql-client/connections/connections.ts';
import { Activity } from './activity.ts';
import { Announcements } from './catalog/announcements.ts';
import { DependentTables } from './catalog/dependent-tables.ts';
import { StoredPrograms } from './catalog/programs.ts';
import type { GatewayConfig } from './config.ts';
import { ReplayBarrier } from './failover/barrier.ts';
import { DetachedSessions } from './failover/detached.ts';
import { Lease } from './failover/lease.ts';
import { LogMemory } from './failover/log-memory.ts';
import { ReplayOrder } from './failover/replay-order.ts';
import { SwitchoverDrain } from './failover/switchover.ts';
import { FlowControl } from './flow/control.ts';
import { Credentials } from './login/credentials.ts';
import { LoginQueue } from './login/queue.ts';
import { Continuity } from './members/continuity.ts';
import { PrimaryGuard } from './members/primary-guard.ts';
import { FreshReplicas } from './members/replicas.ts';
import { FailoverCounts } from './monitoring/failover-counts.ts';
import type { Context } from './session/context.ts';
import { WritableSite, type WritableSiteOptions } from './sites/topology.ts';
import { TunnelServer, type TunnelServerOptions } from './sites/tunnel-server.ts';
import { Tags } from './tags/tags.ts';
import { Tickets } from './tags/tickets.ts';
import { Warmer } from './warming/warmer.ts';

const RETRY_MS = 50;
const PRIMARY_MS = 1000;

/** What differs between the shards of a gateway. */
export type ShardMembers = WritableSiteOptions & TunnelServerOptions & Pick<Context, 'ca' | 'log'>;

export interface ShardOptions extends ShardMembers, Pick<Context, 'index' | 'metrics'> {
  /** The settings in effect, which can change at any time. */
  readonly config: () => GatewayConfig;
}

/** The part of a session that a shard uses. */
export interface ShardClient {
  readonly isQuiet: boolean;
  readonly mustReplayIn: (epoch: number) => boolean;
  readonly releaseIfIdle: () => void;
  readonly reconnectSoon: () => void;
  readonly follow: () => void;
}

/** One MySQL cluster behind a gateway. A failover affects only the sessions of its own shard. */
export class Shard {
  readonly number: number;
  readonly context: Context;
  /** For the sessions that stay on this site while it is a standby. */
  readonly readContext: Context;
  readonly tunnels: TunnelServer;
  /** The members' MySQL version, once {@link readVersion} has resolved. */
  version: string | undefined;
  readonly #sessions = new Set<ShardClient>();
  readonly #writers = new Set<ShardClient>();
  readonly #logins = new Map<string, LoginQueue>();
  #reading: Promise<void> | undefined;

  /** @param count returns the number of shards, which share the memory for replay logs */
  constructor(given: ShardOptions, shard: number, count: () => number) {
    this.number = shard;
    this.tunnels = new TunnelServer(given);
    const { config, epochLeases, index, ca, metrics, log, topology: ownSite } = given;
    const topology = new WritableSite(given, () => {
      for (const session of this.#writers) session.reconnectSoon();
    });
    const options = { index, ca, metrics, log, topology };
    const holdMs = (): number => config().holdSeconds * 1000;
    const staleReadMs = (): number => config().staleReadSeconds * 1000;
    const detached = new DetachedSessions(topology, () => this.context.switchover.isReleasing);
    const exist = (): boolean => this.#sessions.size > 0;
    const areQuiet = (): boolean => this.#sessions.values().every((session) => session.isQuiet);
    const activity = new Activity(topology, areQuiet);
    const dependentTables = new DependentTables(topology);
    const programs = new StoredPrograms({ ...options, activity });
    const announcements = new Announcements(topology, index, async () => {
      await Promise.all([dependentTables.reload(), programs.reload()]);
    });
    const lease = new Lease({ ...options, announcements }, detached, exist);
    this.context = {
      ...options,
      get holdMs(): number {
        return holdMs();
      },
      writableSite: topology,
      whyNoPrimary: () =>
        topology.isCutOff
          ? 'this site is a standby, and cannot reach the other site'
          : `no primary within ${config().holdSeconds} s`,
      usesTags: () => config().tags === 'yes',
      activity,
      guard: new PrimaryGuard({ ...options, epochLeases, holdMs, staleReadMs }),
      replicas: new FreshReplicas(ownSite, staleReadMs),
      continuity: new Continuity(ownSite),
      credentials: new Credentials(topology),
      logMemory: new LogMemory(count),
      barrier: new ReplayBarrier(
        { ...options, holdMs },
        {
          exist: () => this.#writers.size > 0,
          mustReplayIn: (epoch) => this.#writers.values().some((one) => one.mustReplayIn(epoch)),
        },
      ),
      replayOrder: new ReplayOrder(topology, index, () => this.context.barrier.advanced()),
      dependentTables,
      programs,
      announcements,
      flow: new FlowControl({
        ...options,
        shard,
        targetMs: () => config().flowControlSeconds * 1000,
      }),
      warmer: new Warmer({ ...options, shard, percent: () => config().warmingPercent }),
      detached,
      failovers: new FailoverCounts(topology),
      lease,
      loginsOn: (member) => this.#loginsOn(member),
      tags: new Tags(topology, lease),
      tickets: new Tickets(topology),
      switchover: new SwitchoverDrain(topology, index, {
        exist,
        writers: () => [...this.#writers],
        areQuiet,
        areResting: () => activity.isResting,
      }),
    };
    this.readContext = Object.create(this.context, { topology: { value: ownSite } }) as Context;
    topology.onChange(() => this.#follow());
  }

  #follow(): void {
    for (const session of this.#sessions) session.follow();
    this.context.barrier.followPrimary();
  }

  add(session: ShardClient, isReadOnly: boolean): void {
    this.#sessions.add(session);
    if (!isReadOnly) this.#writers.add(session);
    if (!isReadOnly) this.context.dependentTables.prefetch();
    this.context.activity.note();
    this.context.lease.announceSessions();
    void this.context.switchover.watch();
    void this.context.programs.watch(() => this.#sessions.size > 0);
  }

  remove(session: ShardClient): void {
    this.#sessions.delete(session);
    this.#writers.delete(session);
  }

  /**
   * Reads the MySQL version from a member, waiting indefinitely until one responds. Never rejects.
   */
  readVersion(): Promise<void> {
    return (this.#reading ??= this.#readVersion());
  }

  #loginsOn({ name, via }: Member): LoginQueue {
    const where = via === undefined ? 'ownSite' : 'otherSite';
    return this.#logins.getOrInsertComputed(name, () => new LoginQueue(where));
  }

  async #readVersion(): Promise<void> {
    const { topology } = this.readContext;
    // Prefer the primary, because during an upgrade a replica can have a newer version.
    const waitsUntil = performance.now() + PRIMARY_MS;
    while (this.version === undefined) {
      try {
        const primary = topology.primary();
        const pools = performance.now() > waitsUntil ? topology.lastResort() : [];
        const { sets } = await Promise.any(
          (primary === undefined ? pools : [primary.pool]).map((pool) =>
            pool.run('SELECT @@version AS version', [], { deadlineMs: 2000 }),
          ),
        );
        this.version = String(sets[0]?.[0]?.['version']);
      } catch {
        await sleep(RETRY_MS);
      }
    }
  }
}
