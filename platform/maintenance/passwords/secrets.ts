import { newSecret, SECRET_KEYS } from '../../../common/security/secrets.ts';
import type { Secrets } from '../installation.ts';

/*
 * During a password rotation, each new password is stored under its usual key with this prefix,
 * such as `next.root`.
 */

const NEXT = 'next.';

/** The cookie secret is not rotated, because that would invalidate clients' pagination cursors. */
const ROTATED = SECRET_KEYS.filter((key) => key !== 'cookie');

/**
 * The stage of a password rotation. At `generated`, the new passwords are stored but not in use. At
 * `published`, any process that starts gets the new passwords.
 */
export type Rotation = 'none' | 'generated' | 'published';

export function rotationIn(secrets: Secrets): Rotation {
  const next = secrets[`${NEXT}root`];
  if (next === undefined) return 'none';
  return next === secrets['root'] ? 'published' : 'generated';
}

/** Generates the new passwords under keys such as `next.root`, keeping any that already exist. */
export const withGenerated = (secrets: Secrets): Secrets => ({
  ...Object.fromEntries(ROTATED.map((key) => [NEXT + key, newSecret()])),
  ...secrets,
});

export const withPublished = (secrets: Secrets): Secrets =>
  Object.fromEntries(
    Object.entries(secrets).map(([key, value]) => [key, secrets[NEXT + key] ?? value]),
  );

export const withoutNext = (secrets: Secrets): Secrets =>
  Object.fromEntries(Object.entries(secrets).filter(([key]) => !key.startsWith(NEXT)));
