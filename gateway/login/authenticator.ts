import {
  generateKeyPair,
  privateDecrypt,
  randomBytes,
  timingSafeEqual,
  type KeyObject,
} from 'node:crypto';
import { TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { FOLLOWER_USER, MONITOR_USER, USERS } from '../../common/names.ts';
import { ServerError } from '../errors.ts';
import type { ServedCertificate } from '../listener/certificate.ts';
import type { Account } from '../members/backend.ts';
import { CAPABILITY, ERRNO, HEADER } from '../protocol/constants.ts';
import {
  AUTH,
  AUTH_PLUGIN,
  greetingPacket,
  parseLogin,
  scramble,
  SSL_REQUEST_BYTES,
  xor,
  type LoginRequest,
} from '../protocol/handshake.ts';
import { errorPacket, join } from '../protocol/packets.ts';
import type { Wire } from '../protocol/wire.ts';

/**
 * The packet size limit before login. It leaves room for the 64 KiB of connection attributes that
 * MySQL accepts.
 */
const LOGIN_PACKET_BYTES = 65 * 1024;
/** MySQL's limit on the length of a password. */
const PASSWORD_BYTES = 256;
/** The number of cached passwords per account. An account has two during a rotation. */
const PASSWORDS_KEPT = 2;

const INTERNAL_USERS: readonly string[] = [
  'root',
  FOLLOWER_USER,
  MONITOR_USER,
  ...Object.values(USERS),
];

/**
 * Builds the "Access denied" error. As in MySQL, the error does not say why the login failed. The
 * reason is in the gateway's log.
 */
export const accessDenied = (user: Buffer): ServerError =>
  new ServerError(
    errorPacket(ERRNO.accessDenied, '28000', `Access denied for user '${user.toString()}'`),
  );

/** A client in the connection phase. */
export interface Handshake {
  readonly request: LoginRequest;
  readonly nonce: Buffer;
  readonly isEncrypted: boolean;
}

/** A password that no member has verified yet. */
export interface Claim {
  readonly account: Account;
  /**
   * Call this once a member has verified the password.
   * @returns the packets to send before the OK
   */
  readonly accept: () => readonly Buffer[];
}

const isEqual = (a: Buffer, b: Buffer): boolean => a.length === b.length && timingSafeEqual(a, b);

/**
 * Obtains each client's password, which the gateway needs to log in again after a failover. Every
 * login is verified by a MySQL member, not by this class. Passwords are cached in memory only to
 * support the fast authentication of `caching_sha2_password`.
 */
export class Authenticator {
  readonly #tls: ServedCertificate | undefined;
  readonly #passwords = new Map<string, readonly Buffer[]>();
  #keys: Promise<{ publicKey: KeyObject; privateKey: KeyObject }> | undefined;

  /** @param tls the certificate, or undefined if clients cannot use TLS */
  constructor(tls: ServedCertificate | undefined) {
    this.#tls = tls;
  }

  /** Greets a client, and reads its handshake response. @throws ProtocolError, ConnectionLost */
  async greet(client: Wire, version: string, connectionId: number): Promise<Handshake> {
    const secureContext = this.#tls?.context;
    const nonce = Buffer.from(randomBytes(15).toString('base64'));
    const hasTls = secureContext !== undefined;
    client.reply([greetingPacket({ version, connectionId, nonce, hasTls })]);
    let packet = await client.read(LOGIN_PACKET_BYTES);
    const isEncrypted =
      packet.length === SSL_REQUEST_BYTES && (packet.readUInt32LE() & CAPABILITY.ssl) !== 0;
    if (isEncrypted) {
      if (!hasTls) throw new ProtocolError('The gateway has no TLS certificate');
      client.upgrade((socket) => new TLSSocket(socket, { isServer: true, secureContext }));
      packet = await client.read(LOGIN_PACKET_BYTES);
    }
    return { request: parseLogin(packet), nonce, isEncrypted };
  }

  /**
   * Obtains the client's password, without verifying it.
   * @throws ServerError for an internal account; ProtocolError; ConnectionLost
   */
  async claim(client: Wire, handshake: Handshake): Promise<Claim> {
    const { request, nonce, isEncrypted } = handshake;
    const { user, collation, attributes } = request;
    // Also reject user names that are quoted or end in white space. MySQL strips quotes and
    // truncates a name to 32 characters, which could turn such a name into that of an internal
    // account.
    const name = user.toString('latin1');
    if (name === '' || /^'|\s$/.test(name) || INTERNAL_USERS.includes(name))
      throw accessDenied(user);
    let { proof } = request;
    if (request.plugin !== AUTH_PLUGIN) {
      client.reply([join([HEADER.eof], `${AUTH_PLUGIN}\0`, nonce, [0])]);
      proof = await client.read(LOGIN_PACKET_BYTES);
    }
    if (proof.length <= 1)
      return {
        account: { user, password: Buffer.alloc(0), collation, isEncrypted, attributes },
        accept: () => [],
      };
    const cached = this.#passwords.get(name)?.find((one) => isEqual(scramble(one, nonce), proof));
    const password = cached ?? (await this.#readPassword(client, handshake));
    const accept = (): readonly Buffer[] => {
      if (cached !== undefined) return [Buffer.of(HEADER.moreData, AUTH.fastSuccess)];
      const others = (this.#passwords.get(name) ?? []).filter((one) => !one.equals(password));
      this.#passwords.set(name, [password, ...others].slice(0, PASSWORDS_KEPT));
      return [];
    };
    return { account: { user, password, collation, isEncrypted, attributes }, accept };
  }

  /** Obtains the password through the full authentication of `caching_sha2_password`. */
  async #readPassword(client: Wire, { request, nonce, isEncrypted }: Handshake): Promise<Buffer> {
    client.reply([Buffer.of(HEADER.moreData, AUTH.fullAuthentication)]);
    let packet = await client.read(LOGIN_PACKET_BYTES);
    if (!isEncrypted) {
      this.#keys ??= promisify(generateKeyPair)('rsa', { modulusLength: 2048 });
      const { publicKey, privateKey } = await this.#keys;
      if (packet.length === 1 && packet[0] === AUTH.requestPublicKey) {
        client.reply([join([HEADER.moreData], publicKey.export({ type: 'spki', format: 'pem' }))]);
        packet = await client.read(LOGIN_PACKET_BYTES);
      }
      try {
        packet = xor(privateDecrypt(privateKey, packet), nonce);
      } catch {
        throw accessDenied(request.user);
      }
    }
    if (packet.at(-1) !== 0 || packet.length > PASSWORD_BYTES + 1) throw accessDenied(request.user);
    return Buffer.from(packet.subarray(0, -1));
  }
}
