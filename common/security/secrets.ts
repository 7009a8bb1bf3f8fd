import { randomBytes } from 'node:crypto';
import { USERS } from '../names.ts';

/** The names of all secrets of a stack. */
export const SECRET_KEYS = [
  ...Object.values(USERS),
  'root',
  'redis',
  'redis_service',
  'cookie',
] as const;

/**
 * Secrets that installations of release 0.1.0 lack. They can safely be generated during an upgrade,
 * because no stored data depends on them.
 */
export const ADDED_LATER: readonly string[] = ['redis_service'];

const BYTES = 24;

/** A new secret. It has only letters, digits, `-` and `_`, which need no quoting anywhere. */
export const newSecret = (): string => randomBytes(BYTES).toString('base64url');
