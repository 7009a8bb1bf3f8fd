import { scrypt } from 'node:crypto';
import { promisify } from 'node:util';

const derive = promisify<string | Buffer, string, number, Buffer>(scrypt);

/**
 * Hashes a password for the account attribute `holdfast`. The hash is slow (scrypt), because an
 * administrator may have chosen a guessable password.
 */
export const fingerprintOf = async (user: string, password: string | Buffer): Promise<string> =>
  (await derive(password, `holdfast ${user}`, 16)).toString('base64url');
