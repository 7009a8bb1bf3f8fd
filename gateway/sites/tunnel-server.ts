import { timingSafeEqual } from 'node:crypto';
import { type Http2Session, performServerHandshake, type ServerHttp2Stream } from 'node:http2';
import { connect } from 'node:net';
import type { Member } from '../../common/mysql-client/connections/connections.ts';
import type { Topology } from '../../common/mysql-client/topology/topology.ts';
import { accessDenied, type Handshake } from '../login/authenticator.ts';
import { STATUS } from '../protocol/constants.ts';
import { scramble } from '../protocol/handshake.ts';
import { okPacket } from '../protocol/packets.ts';
import type { Wire } from '../protocol/wire.ts';
import { hasOtherSite } from './other-site.ts';
import {
  maintain,
  MEMBERS_PATH,
  SESSION_OPTIONS,
  socketOf,
  splice,
  TUNNEL_LOGIN,
} from './tunnel.ts';

const QUERY = { deadlineMs: 2000 };
/** How soon a tunnel closes after `holdfast site remove`. */
const RECHECK_MS = 5000;

export interface TunnelServerOptions {
  readonly topology: Topology;
  readonly members: readonly Member[];
  readonly password: () => string;
}

export const isTunnel = ({ request: { user, schema } }: Handshake): boolean =>
  user.toString() === TUNNEL_LOGIN.user && schema.toString() === TUNNEL_LOGIN.schema;

/** Lets the other site's gateways reach this site's members. */
export class TunnelServer {
  readonly #options: TunnelServerOptions;
  readonly #sessions = new Set<Http2Session>();

  constructor(options: TunnelServerOptions) {
    this.#options = options;
  }

  /**
   * Takes over the connection, for which {@link isTunnel} holds.
   * @throws ServerError without TLS, with a wrong password, or if there is no other site
   */
  async accept(client: Wire, { request, nonce, isEncrypted }: Handshake): Promise<void> {
    const expected = scramble(Buffer.from(this.#options.password()), nonce);
    const { proof, user } = request;
    const isProven = proof.length === expected.length && timingSafeEqual(proof, expected);
    if (!isEncrypted || !isProven || (await this.#hasOtherSite()) !== true)
      throw accessDenied(user);

    client.reply([okPacket(STATUS.autocommit)]);
    const socket = await socketOf(client);
    const session = performServerHandshake(socket, SESSION_OPTIONS);
    const close = maintain(session, socket);
    session.on('stream', (stream, headers) => this.#serve(stream, headers[':path']));
    const recheck = setInterval(() => {
      void this.#hasOtherSite().then((exists) => exists === false && close());
    }, RECHECK_MS).unref();
    this.#sessions.add(session);
    socket.on('close', () => {
      clearInterval(recheck);
      this.#sessions.delete(session);
    });
  }

  /** Tells the other site to use another gateway. @returns whether all tunnels have closed */
  drain(): boolean {
    for (const session of this.#sessions) session.close();
    return this.#sessions.size === 0;
  }

  #serve(stream: ServerHttp2Stream, path: string | undefined): void {
    const { members } = this.#options;
    stream.on('error', () => undefined);
    if (stream.closed) return;
    stream.respond();
    const member = members.find(({ name }) => path === MEMBERS_PATH + name);
    if (member !== undefined) splice(connect(member.port, member.host), stream);
    else stream.end(path === MEMBERS_PATH ? JSON.stringify(members) : '');
  }

  /** @returns undefined if no member responds */
  async #hasOtherSite(): Promise<boolean | undefined> {
    const { topology } = this.#options;
    const primary = topology.primary();
    const pools = primary === undefined ? topology.lastResort() : [primary.pool];
    const answers = pools.map((pool) => hasOtherSite((sql) => pool.run(sql, [], QUERY)));
    return await Promise.any(answers).catch(() => undefined);
  }
}
