import { createHmac } from 'node:crypto';

/** The client name of holdfast's own requests. A token file cannot use it. */
export const BUILT_IN_CLIENT = 'holdfast';

/**
 * Derives the bearer token for holdfast's own API requests, from `holdfast start`, the dashboard
 * and drills. This exposes nothing new: anyone who can read the cookie secret can also read the
 * database passwords.
 * @param cookieSecret the service's `COOKIE_SECRET`
 */
export const builtInToken = (cookieSecret: string): string =>
  createHmac('sha256', `api-token:${cookieSecret}`).update(BUILT_IN_CLIENT).digest('base64url');
