import { hash } from 'node:crypto';

/* MySQL's formats of `authentication_string`. */

const ALPHABET = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
/** The order in which SHA-crypt encodes the bytes of a digest, least significant first. */
const BYTE_ORDER = [
  20, 10, 0, 11, 1, 21, 2, 22, 12, 23, 13, 3, 14, 4, 24, 5, 25, 15, 26, 16, 6, 17, 7, 27, 8, 28, 18,
  29, 19, 9, 30, 31,
];
const DEFAULT_ROUNDS = 5000;
const NOTHING = Buffer.alloc(0);
const CACHING_SHA2 = /^\$A\$(?<thousands>[\dA-F]{3})\$(?<salt>.{20})(?<digest>.{43})$/s;
const SHA256 = /^\$5\$(?<salt>.{20})\$(?<digest>.{43})$/s;

const sha256 = (...parts: readonly Buffer[]): Buffer =>
  hash('sha256', Buffer.concat(parts), 'buffer');

/** The digest of `count` copies of `bytes`, repeated or cut to the length of `bytes`. */
const stretched = (bytes: Buffer, count: number): Buffer =>
  Buffer.alloc(bytes.length, sha256(...Array<Buffer>(count).fill(bytes)));

/** SHA-crypt with SHA-256. Libraries limit the salt to 16 bytes, but MySQL uses 20. */
function shaCrypt(password: Buffer, salt: Buffer, rounds: number): string {
  const alternate = sha256(password, salt, password);
  const parts = [password, salt, Buffer.alloc(password.length, alternate)];
  for (let bits = password.length; bits > 0; bits >>= 1)
    parts.push(bits & 1 ? alternate : password);
  let digest = sha256(...parts);
  const key = stretched(password, password.length);
  const seed = stretched(salt, 16 + digest.readUInt8(0));
  for (let round = 0; round < rounds; round += 1) {
    const middle = [round % 3 ? seed : NOTHING, round % 7 ? key : NOTHING];
    digest = round % 2 ? sha256(key, ...middle, digest) : sha256(digest, ...middle, key);
  }
  const value = BYTE_ORDER.reduceRight((sum, at) => sum * 256n + BigInt(digest.readUInt8(at)), 0n);
  return Array.from(
    { length: 43 },
    (_, at) => ALPHABET[Number((value >> BigInt(6 * at)) & 63n)],
  ).join('');
}

/**
 * Hashes a password for `caching_sha2_password`.
 * @param salt 20 ASCII letters and digits
 */
export const hashPassword = (password: string, salt: string): Buffer =>
  Buffer.from(
    `$A$005$${salt}${shaCrypt(Buffer.from(password), Buffer.from(salt), DEFAULT_ROUNDS)}`,
  );

/** Whether a stored hash is that of the password. False for an unknown plugin or format. */
export function isHashOf(password: string, plugin: string, stored: Buffer): boolean {
  const text = stored.toString('latin1');
  if (plugin === 'mysql_native_password')
    return text.toLowerCase() === `*${hash('sha1', hash('sha1', password, 'buffer'))}`;
  const format = { caching_sha2_password: CACHING_SHA2, sha256_password: SHA256 }[plugin];
  const { thousands, salt, digest } = format?.exec(text)?.groups ?? {};
  if (salt === undefined) return false;
  const rounds = thousands === undefined ? DEFAULT_ROUNDS : Number.parseInt(thousands, 16) * 1000;
  return shaCrypt(Buffer.from(password), Buffer.from(salt, 'latin1'), rounds) === digest;
}
