import { randomInt } from 'node:crypto';
import { createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { unlessAborted } from '../mysql-client/async.ts';
import type { ServedCertificate } from './certificate.ts';
import { listenTogether } from './listen.ts';
import { Authenticator } from './login/authenticator.ts';
import { Wire } from './protocol/wire.ts';
import { Router } from './router.ts';
import { FIRST_CONNECTION_ID } from './session/commands.ts';
import type { Reception } from './session/context.ts';
import { Session } from './session/session.ts';
import { Shard, type ShardOptions } from './shard.ts';

/** Each gateway has so many connection IDs. */
const IDS = 2 ** 24;
/** On each port, including those that have not logged in. */
const MAX_CONNECTIONS = 10_000;
const POLL_MS = 50;

export interface GatewayOptions extends Omit<ShardOptions, 'topology' | 'ca'> {
  /** By number. */
  readonly shards: readonly Pick<ShardOptions, 'topology' | 'ca' | 'log'>[];
  /** For clients. */
  readonly tls: ServedCertificate | undefined;
}

const byVersion = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true });

/** Accepts MySQL clients for all shards. */
export class Gateway {
  readonly #options: Omit<GatewayOptions, 'shards' | 'tls'>;
  readonly #shards: readonly Shard[];
  readonly #reception: Reception;
  readonly #sessions = new Map<number, Session>();
  readonly #stopping = new AbortController();
  #lastId = randomInt(IDS);

  constructor({ tls, shards, ...options }: GatewayOptions) {
    this.#options = options;
    this.#shards = shards.map((own) => new Shard({ ...options, ...own }, shards.length));
    this.#reception = {
      ...options,
      authenticator: new Authenticator(tls),
      router: new Router(this.#shards),
    };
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
    await Promise.all(this.#shards.map(({ context }) => context.barrier.withdraw()));
  }

  async #serve(socket: Socket, isReadOnly: boolean): Promise<void> {
    const { connections } = this.#options.metrics;
    const client = new Wire(socket);
    const version = this.#version() ?? (await this.#readVersion());
    if (version === undefined) return client.destroy();
    const id = this.#nextId();
    const session = new Session(this.#reception, { client, id, isReadOnly, version });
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
   * Drivers choose their SQL by the version in the greeting. It precedes the login that decides the
   * shard, so it is the lowest known one.
   */
  #version(): string | undefined {
    return this.#shards.flatMap(({ version }) => version ?? []).toSorted(byVersion)[0];
  }

  /** Waits for the first shard that responds. The others are read when they do. */
  async #readVersion(): Promise<string | undefined> {
    const first = Promise.race(this.#shards.map((shard) => shard.readVersion()));
    await unlessAborted(first, AbortSignal.timeout(this.#options.holdMs)).catch(() => undefined);
    return this.#version();
  }
}
