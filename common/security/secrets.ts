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

const BYTES = 24;

/** A new secret. It has only letters, digits, `-` and `_`, which need no quoting anywhere. */
export const newSecret = (): string => randomBytes(BYTES).toString('base64url');
