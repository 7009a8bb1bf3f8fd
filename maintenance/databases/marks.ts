import { scryptSync } from 'node:crypto';

/*
 * A statement that sets a password also stores a fingerprint of it in the account's `holdfast`
 * attribute. The attribute is replicated, cloned and backed up with the password. So a retry knows
 * whether the statement was committed, and a stored password can be compared with restored data.
 */

/**
 * Hashes a password for storage in an account attribute. The hash is slow (scrypt), because an
 * administrator may have chosen a guessable password.
 */
export const fingerprintOf = (user: string, password: string): string =>
  scryptSync(password, `holdfast ${user}`, 16).toString('base64url');

/**
 * Builds the ATTRIBUTE clause for an account. Omitted attributes keep their values.
 * @param storedWith the key under which the password is stored
 */
export const marked = (mark: string, storedWith?: string, role?: string): string =>
  `ATTRIBUTE '${JSON.stringify({ holdfast: mark, holdfast_database: storedWith, holdfast_role: role })}'`;
