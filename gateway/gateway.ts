import { randomInt } from 'node:crypto';
import { createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Log } from '../mysql-client/log.ts';
import type { Topology } from '../mysql-client/topology.ts';
import type { ServedCertificate } from './certificate.ts';
import { listenTogether } from './listen.ts';
import { Authenticator } from './login/authenticator.ts';
import type { GatewayMetrics } from './metrics.ts';
import { StoredPrograms } from './programs.ts';
import { Wire } from './protocol/wire.ts';
import { Replays } from './replays.ts';
import { FreshReplicas } from './replicas.ts';
import { FIRST_CONNECTION_ID } from './session/commands.ts';
import type { Context } from './session/context.ts';
import { Session } from './session/session.ts';
import { Slots } from './slots.ts';
import { SwitchoverDrain } from './switchover.ts';

/** Each gateway has so many connection IDs. */
const IDS = 2 ** 24;
/** On each port, including those that have not logged in. */
const MAX_CONNECTIONS = 10_000;
const POLL_MS = 50;

export interface GatewayOptions extends Pick<Context, 'index' | 'ca' | 'holdMs'> {
  readonly topology: Topology;
  /** For clients. */
  readonly tls: ServedCertificate | undefined;
  readonly metrics: GatewayMetrics;
  readonly log: Log;
}

/** Accepts MySQL clients, and tells their sessions of each failover. */
export class Gateway {
  readonly #context: Context;
  readonly #sessions = new Map<number, Session>();
  readonly #writers = new Set<Session>();
  readonly #stopping = new AbortController();
  #version: string | undefined;
  #lastId = randomInt(IDS);

  constructor({ tls, ...options }: GatewayOptions) {
    const { topology } = options;
    this.#context = {
      ...options,
      authenticator: new Authenticator(tls),
      replicas: new FreshReplicas(topology),
      replays: new Replays(),
      programs: new StoredPrograms(options),
      slots: new Slots(),
      switchover: new SwitchoverDrain(topology, options.index, {
        exist: () => this.#writers.size > 0,
        areQuiet: () => this.#writers.values().every((session) => session.isQuiet),
      }),
    };
    topology.onChange(() => {
      const epoch = topology.primary()?.epoch ?? 0;
      for (const session of this.#sessions.values()) session.leaveBefore(epoch);
    });
  }

  async listen(host: string, port: number, isReadOnly: boolean): Promise<void> {
    const server = createServer((socket) => void this.#serve(socket, isReadOnly));
    server.maxConnections = MAX_CONNECTIONS;
    await listenTogether(server, { host, port }, this.#stopping.signal);
  }

  /** Stops accepting clients, and closes each connection at the end of its transaction. */
  async drain(limitMs: number): Promise<void> {
    this.#stopping.abort();
    const endsAt = performance.now() + limitMs;
    while (this.#sessions.size > 0 && performance.now() < endsAt) {
      for (const session of this.#sessions.values()) session.drain();
      await sleep(POLL_MS);
    }
  }

  async #serve(socket: Socket, isReadOnly: boolean): Promise<void> {
    const { connections } = this.#context.metrics;
    const client = new Wire(socket);
    const version = this.#version ?? (await this.#readVersion(client));
    if (version === undefined) return client.destroy();
    const id = this.#nextId();
    const session = new Session(this.#context, { client, id, isReadOnly, version });
    this.#sessions.set(id, session);
    if (!isReadOnly) this.#writers.add(session);
    void this.#context.switchover.watch();
    void this.#context.programs.watch(() => this.#sessions.size > 0);
    connections.inc();
    await session.run();
    connections.dec();
    this.#writers.delete(session);
    return void this.#sessions.delete(id);
  }

  #nextId(): number {
    for (;;) {
      this.#lastId = (this.#lastId + 1) % IDS;
      const id = FIRST_CONNECTION_ID + this.#context.index * IDS + this.#lastId;
      if (!this.#sessions.has(id)) return id;
    }
  }

  /** Drivers choose their SQL by the version in the greeting. */
  async #readVersion(client: Wire): Promise<string | undefined> {
    const { topology, holdMs } = this.#context;
    const signal = AbortSignal.timeout(holdMs);
    while (this.#version === undefined && !signal.aborted && !client.isClosed) {
      try {
        const { pool } = await topology.waitForPrimary(signal);
        const { sets } = await pool.run('SELECT @@version AS version', [], { deadlineMs: 2000 });
        this.#version = String(sets[0]?.[0]?.['version']);
      } catch {
        await sleep(POLL_MS);
      }
    }
    return this.#version;
  }
}
