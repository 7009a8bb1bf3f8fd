import { publicEncrypt } from 'node:crypto';
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import { ProtocolError } from '../../common/errors/protocol-error.ts';
import type { Member } from '../../common/mysql-client/connections/connections.ts';
import { ConnectionLost, ServerError } from '../errors.ts';
import { BASE_CAPABILITIES, CAPABILITY, COM, ERRNO, HEADER } from '../protocol/constants.ts';
import { AUTH, AUTH_PLUGIN, parseGreeting, scramble, xor } from '../protocol/handshake.ts';
import { errorPacket, integer, join, lengthEncoded, queryPacket } from '../protocol/packets.ts';
import { readResponse, type Response } from '../protocol/response.ts';
import { Wire } from '../protocol/wire.ts';

/** A client's login details. The password is kept in memory only. */
export interface Account {
  readonly user: Buffer;
  readonly password: Buffer;
  readonly collation: number;
  /** Whether the client's own connection is encrypted. */
  readonly isEncrypted: boolean;
  /** The connection attributes, exactly as the client sent them. */
  readonly attributes?: Buffer | undefined;
}

export interface BackendLogin {
  readonly account: Account;
  /** The optional capability flags that the client has chosen. */
  readonly choices: number;
  readonly schema: Buffer;
  /** CA certificates (PEM). TLS is required unless this is empty. */
  readonly ca: string;
  /** For a server behind a load balancer, whose address is not in its certificate. */
  readonly acceptsAnyName?: boolean;
}

const MAX_PACKET_BYTES = 2 ** 30;

/**
 * TLS contexts, keyed by a shard's CA certificates. The contexts are cached because parsing
 * certificates is slow.
 */
const secureContexts = new Map<string, SecureContext>();

function trusting(ca: string): SecureContext {
  return secureContexts.getOrInsertComputed(ca, () => createSecureContext({ ca }));
}

/**
 * Builds the "Access denied" error that the client gets if MySQL asks to switch the authentication
 * plugin. MySQL asks when the account uses another plugin. It can also ask when the user does not
 * exist, because it picks a random plugin for unknown users.
 */
function otherPlugin(user: Buffer): ServerError {
  const message = `Access denied for user '${user.toString()}' (no such account with ${AUTH_PLUGIN})`;
  return new ServerError(errorPacket(ERRNO.accessDenied, '28000', message));
}

/** One connection to a member, with a client's account. */
export class Backend extends Wire {
  readonly member: Member;
  /**
   * The connection ID and MySQL version from the member's handshake. Version 9.7.4 is stored as
   * 90704.
   */
  connectionId = 0;
  version = 0;

  constructor(member: Member) {
    super(member.via ?? member);
    this.member = member;
  }

  /**
   * Logs in to the member with the client's account.
   * @throws ServerError if the member refuses the login
   * @throws ConnectionLost if the connection fails
   * @throws ProtocolError if the member sends an unexpected packet
   */
  async logIn({ account, choices, schema, ca, acceptsAnyName }: BackendLogin): Promise<void> {
    const { user, password, collation, attributes = Buffer.of() } = account;
    const { nonce, hasTls, connectionId, version } = parseGreeting(await this.#readUnlessRefused());
    this.connectionId = connectionId;
    this.version = version
      .split('.', 3)
      .reduce((sum, part) => sum * 100 + Number.parseInt(part), 0);
    const isEncrypted = ca !== '';
    const capabilities =
      BASE_CAPABILITIES |
      choices |
      CAPABILITY.connectWithDb |
      CAPABILITY.connectionAttributes |
      CAPABILITY.sessionTrack |
      CAPABILITY.deprecateEof |
      (isEncrypted ? CAPABILITY.ssl : 0);
    const header = join(
      integer(capabilities, 4),
      integer(MAX_PACKET_BYTES, 4),
      [collation],
      Buffer.alloc(23),
    );
    if (isEncrypted) {
      if (!hasTls) throw new ConnectionLost(`${this.member.name} does not offer TLS`);
      this.reply([header]);
      this.upgrade((socket) =>
        connectTls({
          socket,
          secureContext: trusting(ca),
          host: this.member.host,
          ...(acceptsAnyName && { checkServerIdentity: () => undefined }),
        }),
      );
    }
    const proof = scramble(password, nonce);
    const login = join(header, user, [0, proof.length], proof, schema, `\0${AUTH_PLUGIN}\0`);
    this.reply([join(login, lengthEncoded(attributes))]);
    let packet = await this.#readUnlessRefused().catch((error: unknown) => {
      // For an unknown user, MySQL 8.4 may pick mysql_native_password even though it is disabled.
      const isDisabled = error instanceof ServerError && error.errno === ERRNO.pluginNotLoaded;
      throw isDisabled ? otherPlugin(user) : error;
    });
    if (packet[0] === HEADER.moreData && packet[1] === AUTH.fullAuthentication)
      await this.#sendPassword(join(password, [0]), isEncrypted ? undefined : nonce);
    if (packet[0] === HEADER.moreData) packet = await this.#readUnlessRefused();
    if (packet[0] === HEADER.eof) throw otherPlugin(user);
    if (packet[0] !== HEADER.ok) throw new ProtocolError('The response to a login is malformed');
  }

  /**
   * Runs one of the gateway's own statements.
   * @throws ServerError, ConnectionLost
   */
  query(sql: string): Promise<Response> {
    this.send([queryPacket(sql)]);
    return this.succeeded();
  }

  /**
   * Runs several statements in one round trip.
   * @throws ServerError, ConnectionLost
   */
  async queries(statements: readonly string[]): Promise<readonly Response[]> {
    this.send(statements.map(queryPacket));
    const responses: Response[] = [];
    for (const _ of statements)
      responses.push(await readResponse(this, { type: COM.query, status: 0 }));
    for (const { error } of responses) if (error !== undefined) throw error;
    return responses;
  }

  /**
   * Reads the next response, and throws if it is an error.
   * @throws ServerError, ConnectionLost
   */
  async succeeded(): Promise<Response> {
    const response = await readResponse(this, { type: COM.query, status: 0 });
    if (response.error !== undefined) throw response.error;
    return response;
  }

  /**
   * Resets the session with COM_RESET_CONNECTION.
   * @throws ServerError, ConnectionLost
   */
  async reset(): Promise<void> {
    this.send([Buffer.of(COM.resetConnection)]);
    await this.succeeded();
  }

  /** Resolves when the member has ended the session, or the connection is lost. */
  async quit(): Promise<void> {
    this.onClose = undefined;
    this.send([Buffer.of(COM.quit)]);
    if (!this.isClosed && !this.hasUnread) await this.arrival();
    this.destroy();
  }

  /**
   * Sends the password for full authentication: as plain text over TLS, and otherwise encrypted
   * with the member's RSA key.
   * @param nonce the nonce for RSA encryption, or undefined on a TLS connection
   */
  async #sendPassword(password: Buffer, nonce: Buffer | undefined): Promise<void> {
    if (nonce === undefined) return this.reply([password]);
    this.reply([Buffer.of(AUTH.requestPublicKey)]);
    const key = (await this.#readUnlessRefused()).toString('latin1', 1);
    return this.reply([publicEncrypt(key, xor(password, nonce))]);
  }

  async #readUnlessRefused(): Promise<Buffer> {
    const packet = await this.read();
    if (packet[0] === HEADER.error) throw new ServerError(packet);
    return packet;
  }
}
