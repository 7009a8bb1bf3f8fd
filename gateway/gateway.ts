import { randomInt } from 'node:crypto';
import { createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { GatewayReport } from '../common/history/gateway-report.ts';
import { unlessAborted } from '../common/mysql-client/async.ts';
import type { Endpoint } from '../common/mysql/members.ts';
import { listenTogether } from '../common/system/listen-together.ts';
import type { ServedCertificate } from './listener/certificate.ts';
import { FIRST_CONNECTION_ID, IDS } from './listener/connection-id.ts';
import { Router } from './listener/router.ts';
import { Authenticator } from './login/authenticator.ts';
import { Wire } from './protocol/wire.ts';
import type { GatewayContext } from './session/gateway-context.ts';
import { GatewaySession } from './session/session.ts';
import { Shard, type ShardMembers, type ShardOptions } from './shard.ts';

/** The connection limit of each port, including clients that have not logged in. */
const MAX_CONNECTIONS = 10_000;
const POLL_MS = 50;
/**
 * The length of the shutdown phase that follows `gateway.graceSeconds`. In this phase, the gateway
 * closes only connections without a recent command.
 */
const IDLE_FIRST_MS = 3000;
const RECENT_MS = 1000;

export interface GatewayOptions extends Pick<ShardOptions, 'index' | 'config' | 'metrics' | 'log'> {
  /** The TLS certificate for client connections. */
  readonly tls: ServedCertificate | undefined;
}

const byVersion = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true });

/** Accepts MySQL clients for all shards. */
export class Gateway {
  readonly #options: Omit<GatewayOptions, 'tls'>;
  readonly #shards: Shard[] = [];
  readonly #gatewayContext: GatewayContext;
  readonly #sessions = new Map<number, GatewaySession>();
  readonly #stopping = new AbortController();
  /** The number of connected clients, including those that are still waiting for the greeting. */
  #clients = 0;
  #lastId = randomInt(IDS);

  constructor({ tls, ...options }: GatewayOptions) {
    this.#options = options;
    this.#gatewayContext = {
      ...options,
      authenticator: new Authenticator(tls),
      router: new Router(),
    };
  }

  /** Adds the next shard, in the order of shard numbers. May be called while clients are served. */
  addShard(own: ShardMembers): void {
    const count = (): number => this.#shards.length;
    const shard = new Shard({ ...this.#options, ...own }, count(), count);
    this.#shards.push(shard);
    this.#gatewayContext.router.add(shard);
    if (this.#version() !== undefined) void shard.readVersion();
  }

  get shards(): readonly Shard[] {
    return this.#shards;
  }

  get sessions(): readonly GatewaySession[] {
    return [...this.#sessions.values()];
  }

  /** What the recent changes of each shard's primary did to the sessions. */
  failovers(): GatewayReport {
    const shards = this.#shards.map(({ context }) => context.failovers.report());
    return { uptimeMs: Math.round(performance.now()), shards };
  }

  /** Accepts clients until the signal aborts, or the gateway stops. */
  async listen(address: Endpoint, isReadOnly: boolean, signal: AbortSignal): Promise<void> {
    const server = createServer((socket) => {
      this.#clients += 1;
      void this.#serve(socket, isReadOnly).finally(() => (this.#clients -= 1));
    });
    server.maxConnections = MAX_CONNECTIONS;
    await listenTogether(server, address, AbortSignal.any([signal, this.#stopping.signal]));
  }

  /** Closes the connections that are idle between transactions. */
  closeIdleClients(which: 'writers' | 'all'): void {
    for (const session of this.#sessions.values())
      if (which === 'all' || !session.isReadOnly) session.drainIfIdle(RECENT_MS);
  }

  /**
   * Stops accepting clients, and resolves when the last client has disconnected. SQL connections
   * stay open for `gateway.graceSeconds`, because an application's connection pool might be about
   * to use even an idle one.
   * @param hurry aborting this signal skips the rest of that grace period
   */
  async stop(hurry: AbortSignal): Promise<void> {
    const { graceSeconds, drainSeconds } = this.#options.config();
    this.#stopping.abort();
    if (graceSeconds > 0) {
      await this.#untilEmpty(graceSeconds * 1000, (session) => session.endStream(), hurry);
      await this.#untilEmpty(IDLE_FIRST_MS, (session) => session.drainIfIdle(RECENT_MS), hurry);
    }
    await this.#untilEmpty(drainSeconds * 1000, (session) => session.drain());
    await Promise.all(this.#shards.map(({ context }) => context.barrier.withdraw()));
  }

  async #untilEmpty(
    timeoutMs: number,
    visit: (session: GatewaySession) => void,
    signal?: AbortSignal,
  ): Promise<void> {
    const endsAt = performance.now() + timeoutMs;
    const hasTunnels = (): boolean => this.#shards[0]?.tunnels.drain() === false;
    while ((hasTunnels() || this.#clients > 0) && performance.now() < endsAt) {
      if (signal?.aborted === true) return;
      for (const session of this.#sessions.values()) visit(session);
      await sleep(POLL_MS);
    }
  }

  async #serve(socket: Socket, isReadOnly: boolean): Promise<void> {
    const { connections } = this.#options.metrics;
    const client = new Wire(socket);
    const version = this.#version() ?? (await this.#readVersion());
    if (version === undefined) return client.destroy();
    const id = this.#nextId();
    const session = new GatewaySession(this.#gatewayContext, { client, id, isReadOnly, version });
    this.#sessions.set(id, session);
    connections.inc();
    await session.run();
    connections.dec();
    return void this.#sessions.delete(id);
  }

  #nextId(): number {
    for (;;) {
      this.#lastId = (this.#lastId + 1) % IDS;
      const id = FIRST_CONNECTION_ID + this.#options.index * IDS + this.#lastId;
      if (!this.#sessions.has(id)) return id;
    }
  }

  /**
   * Returns the lowest known MySQL version of all shards, for the handshake greeting. Drivers adapt
   * their SQL to that version. It must suit every shard, because the client's shard is known only
   * after the login.
   */
  #version(): string | undefined {
    return this.#shards.flatMap(({ version }) => version ?? []).toSorted(byVersion)[0];
  }

  /**
   * Waits until any shard has reported its MySQL version. The other shards' versions are read in
   * the background.
   */
  async #readVersion(): Promise<string | undefined> {
    const first = Promise.race(this.#shards.map((shard) => shard.readVersion()));
    const hold = AbortSignal.timeout(this.#options.config().holdSeconds * 1000);
    await unlessAborted(first, hold).catch(() => undefined);
    return this.#version();
  }
}
