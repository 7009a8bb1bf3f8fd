import { hash } from 'node:crypto';
import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { BASE_CAPABILITIES, CAPABILITY, CLIENT_CHOICES, STATUS } from './constants.ts';
import { Fields, integer, join } from './packets.ts';

export const AUTH_PLUGIN = 'caching_sha2_password';

/** The single-byte messages of `caching_sha2_password`. */
export const AUTH = { requestPublicKey: 2, fastSuccess: 3, fullAuthentication: 4 } as const;

/** The ID of the collation utf8mb4_0900_ai_ci. */
export const DEFAULT_COLLATION = 255;

const PROTOCOL_VERSION = 10;

const OFFERED =
  BASE_CAPABILITIES |
  CLIENT_CHOICES |
  CAPABILITY.connectWithDb |
  CAPABILITY.connectionAttributes |
  CAPABILITY.queryAttributes |
  CAPABILITY.zlib |
  CAPABILITY.zstd;

export const xor = (bytes: Buffer, mask: Buffer): Buffer =>
  Buffer.from(bytes.map((byte, index) => byte ^ (mask[index % mask.length] ?? 0)));

const sha256 = (...parts: readonly Buffer[]): Buffer => hash('sha256', join(...parts), 'buffer');

/**
 * Cached password digests. Each login needs the digests twice: to verify the client's scramble, and
 * to compute the scramble that the gateway sends to MySQL.
 */
const digests = new WeakMap<Buffer, readonly [once: Buffer, twice: Buffer]>();

/**
 * Computes the scramble that proves knowledge of the password in the fast authentication of
 * `caching_sha2_password`.
 */
export function scramble(password: Buffer, nonce: Buffer): Buffer {
  if (password.length === 0) return password;
  const known = digests.getOrInsertComputed(password, () => [
    sha256(password),
    sha256(sha256(password)),
  ]);
  return xor(known[0], sha256(known[1], nonce));
}

export interface Greeting {
  readonly version: string;
  readonly connectionId: number;
  /** The authentication challenge: 20 bytes, none of them NUL. */
  readonly nonce: Buffer;
  readonly hasTls: boolean;
}

export function greetingPacket({ version, connectionId, nonce, hasTls }: Greeting): Buffer {
  const capabilities = integer(OFFERED | (hasTls ? CAPABILITY.ssl : 0), 4);
  return join(
    join([PROTOCOL_VERSION], `${version}\0`, integer(connectionId, 4), nonce.subarray(0, 8), [0]),
    join(capabilities.subarray(0, 2), [DEFAULT_COLLATION], integer(STATUS.autocommit, 2)),
    join(capabilities.subarray(2), [nonce.length + 1], Buffer.alloc(10)),
    join(nonce.subarray(8), `\0${AUTH_PLUGIN}\0`),
  );
}

/**
 * Parses the server's initial handshake packet.
 * @throws ProtocolError if the packet is malformed
 */
export function parseGreeting(packet: Buffer): Greeting {
  const fields = new Fields(packet, 1);
  const version = fields.terminated().toString();
  const connectionId = fields.integer(4);
  const start = fields.bytes(9).subarray(0, 8);
  const hasTls = (fields.integer(2) & CAPABILITY.ssl) !== 0;
  fields.bytes(16);
  return { version, connectionId, nonce: join(start, fields.bytes(12)), hasTls };
}

/** A handshake response, or COM_CHANGE_USER. Names are in the client's character set. */
export interface LoginRequest {
  readonly capabilities: number;
  readonly collation: number;
  readonly user: Buffer;
  readonly proof: Buffer;
  readonly schema: Buffer;
  readonly plugin: string;
  /** The connection attributes, as length-encoded names and values. */
  readonly attributes: Buffer | undefined;
}

const readAttributes = (fields: Fields, capabilities: number): Buffer | undefined =>
  capabilities & CAPABILITY.connectionAttributes && !fields.isAtEnd ? fields.string() : undefined;

/**
 * The length of the fixed part of a handshake response. A packet with only this part requests TLS.
 */
export const SSL_REQUEST_BYTES = 32;

/**
 * Parses a client's handshake response.
 * @throws ProtocolError if the packet is malformed, or the client lacks a required capability
 */
export function parseLogin(packet: Buffer): LoginRequest {
  const fields = new Fields(packet);
  const capabilities = fields.integer(4);
  if (!(capabilities & CAPABILITY.protocol41) || !(capabilities & CAPABILITY.pluginAuth))
    throw new ProtocolError(`The client does not support ${AUTH_PLUGIN}`);
  const collation = fields.bytes(SSL_REQUEST_BYTES - 4)[4] ?? 0;
  const user = fields.terminated();
  const proof = fields.bytes(fields.integer(1));
  const schema = capabilities & CAPABILITY.connectWithDb ? fields.terminated() : Buffer.alloc(0);
  const plugin = fields.terminated().toString();
  const attributes = readAttributes(fields, capabilities);
  return { capabilities, collation, user, proof, schema, plugin, attributes };
}

/**
 * Parses a COM_CHANGE_USER packet.
 * @throws ProtocolError if the packet is malformed, or the collation ID is above 255
 */
export function parseChangeUser(packet: Buffer, capabilities: number): LoginRequest {
  const fields = new Fields(packet, 1);
  const user = fields.terminated();
  const proof = fields.bytes(fields.integer(1));
  const schema = fields.terminated();
  const collation = fields.isAtEnd ? DEFAULT_COLLATION : fields.integer(2);
  if (collation > 0xff) throw new ProtocolError('Collation IDs above 255 need SET NAMES');
  fields.terminated();
  const attributes = readAttributes(fields, capabilities);
  // Return an empty plugin name to force a new authentication challenge, because clients differ in
  // which nonce they use for COM_CHANGE_USER.
  return { capabilities, collation, user, proof, schema, plugin: '', attributes };
}
