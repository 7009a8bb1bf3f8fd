import { once } from 'node:events';
import { type ClientHttp2Session, connect } from 'node:http2';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../common/mysql-client/connections/connections.ts';
import type { Log } from '../../common/mysql-client/log.ts';
import type { Topology } from '../../common/mysql-client/topology/topology.ts';
import { SITE_USER } from '../../common/mysql/sites.ts';
import { FENCED_HOST } from '../../common/names.ts';
import { Backend } from '../members/backend.ts';
import { DEFAULT_COLLATION } from '../protocol/handshake.ts';
import {
  maintain,
  MEMBERS_PATH,
  SESSION_OPTIONS,
  socketOf,
  splice,
  TUNNEL_LOGIN,
} from './tunnel.ts';

const LOOPBACK = '127.0.0.1';
const LOGIN_MS = 3000;
const RETRY_MS = 100;
/** How long the sessions get to leave the tunnel of a gateway that is stopping. */
const LEAVE_MS = 3000;
/** A whole fleet of sessions may connect at once. */
const BACKLOG = 4096;

const READ_ADDRESS = `SELECT HOST AS host, PORT AS port
  FROM performance_schema.replication_connection_configuration
  WHERE CHANNEL_NAME = '' AND USER = '${SITE_USER}' AND HOST <> '${FENCED_HOST}'`;

export interface TunnelClientOptions {
  /** This site's members, whose replication source is the other site's gateway. */
  readonly topology: Topology;
  readonly password: () => string;
  /** The CA certificate (PEM) of the other site's gateway. */
  readonly siteCa: () => string;
  readonly siteLog: Log;
}

/** Gives each member of the other site a port on the loopback interface. */
export class TunnelClient {
  /** Why the last attempt to open the tunnel failed, or empty. */
  problem = '';
  /** When a connection last ended together with its tunnel, as `performance.now()`. */
  lostAt = -Infinity;
  readonly #options: TunnelClientOptions;
  readonly #onLeaving: () => void;
  readonly #signal: AbortSignal;
  #gateway: Member | undefined;
  #session: Promise<ClientHttp2Session> | undefined;

  /**
   * @param onLeaving called when the present connections are about to be closed
   * @param signal closes the tunnel and the ports
   */
  constructor(options: TunnelClientOptions, onLeaving: () => void, signal: AbortSignal) {
    this.#options = options;
    this.#onLeaving = onLeaving;
    this.#signal = signal;
  }

  /**
   * Waits until the other site has listed its members, and opens their ports.
   * @throws the signal's reason
   */
  async open(): Promise<readonly Member[]> {
    for (;;) {
      const members = await this.#list().catch(() => undefined);
      this.#signal.throwIfAborted();
      if (members !== undefined) return await Promise.all(members.map((one) => this.#listen(one)));
      await sleep(RETRY_MS);
    }
  }

  async #list(): Promise<readonly Member[]> {
    const session = await this.#connected();
    return (await json(session.request({ ':path': MEMBERS_PATH }))) as readonly Member[];
  }

  async #listen(member: Member): Promise<Member> {
    const server = createServer((socket) => void this.#forward(socket, member));
    server.listen({ host: LOOPBACK, port: 0, backlog: BACKLOG, signal: this.#signal });
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    return { ...member, name: `other-site/${member.name}`, via: { host: LOOPBACK, port } };
  }

  async #forward(socket: Socket, { name }: Member): Promise<void> {
    socket.on('error', () => undefined);
    try {
      const session = await this.#connected();
      if (socket.destroyed) return;
      const stream = session.request({ ':method': 'POST', ':path': MEMBERS_PATH + name });
      stream.on('close', () => {
        if (session.destroyed && !this.#signal.aborted) this.lostAt = performance.now();
      });
      splice(socket, stream);
    } catch {
      socket.destroy();
    }
  }

  #connected(): Promise<ClientHttp2Session> {
    return (this.#session ??= this.#connect().catch(async (error: Error) => {
      if (error.message !== this.problem)
        this.#options.siteLog.warn(
          { cause: error.message },
          'Cannot reach the other site; retrying',
        );
      this.problem = error.message;
      await sleep(RETRY_MS);
      this.#session = undefined;
      throw error;
    }));
  }

  async #connect(): Promise<ClientHttp2Session> {
    const socket = await this.#logIn(await this.#findGateway());
    const session = connect('https://other-site', {
      ...SESSION_OPTIONS,
      createConnection: () => socket,
    });
    const close = maintain(session, socket);
    this.#signal.addEventListener('abort', close);
    const opened = this.#session;
    const forget = (): void => {
      if (this.#session === opened) this.#session = undefined;
    };
    session.once('goaway', () => {
      forget();
      this.#onLeaving();
      setTimeout(close, LEAVE_MS);
    });
    socket.on('close', () => {
      forget();
      this.#signal.removeEventListener('abort', close);
    });
    if (this.#signal.aborted) close();
    this.problem = '';
    return session;
  }

  /** The members' source follows `holdfast site address`. While none responds, the last one holds. */
  async #findGateway(): Promise<Member> {
    const [standby] = this.#options.topology.standbys();
    const result = await standby?.pool.run(READ_ADDRESS, [], { deadlineMs: LOGIN_MS });
    const row = result?.sets[0]?.[0];
    if (row !== undefined)
      this.#gateway = { name: 'its gateway', host: String(row['host']), port: Number(row['port']) };
    if (this.#gateway === undefined) throw new Error('no member names its address');
    return this.#gateway;
  }

  async #logIn(gateway: Member): Promise<Socket> {
    const ca = this.#options.siteCa();
    if (ca === '') throw new Error('this gateway has no CA certificate to verify it');
    const backend = new Backend(gateway);
    using _ = setTimeout(() => backend.destroy(), LOGIN_MS);
    const account = {
      user: Buffer.from(TUNNEL_LOGIN.user),
      password: Buffer.from(this.#options.password()),
      collation: DEFAULT_COLLATION,
      isEncrypted: true,
    };
    const schema = Buffer.from(TUNNEL_LOGIN.schema);
    try {
      await backend.logIn({ account, choices: 0, schema, ca, acceptsAnyName: true });
      return await socketOf(backend);
    } catch (error) {
      backend.destroy();
      throw error;
    }
  }
}
