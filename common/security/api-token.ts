import { createHmac } from 'node:crypto';

/**
 * The API client name for holdfast's own requests. The name is reserved, so a token file cannot use
 * it.
 */
export const BUILT_IN_CLIENT = 'holdfast';

/**
 * Derives the bearer token with which `holdfast start`, the dashboard and drills call the API.
 * Deriving the token from the cookie secret adds no risk: anyone who can read that secret can also
 * read the database passwords.
 * @param cookieSecret the service's `COOKIE_SECRET`
 */
export const builtInToken = (cookieSecret: string): string =>
  createHmac('sha256', `api-token:${cookieSecret}`).update(BUILT_IN_CLIENT).digest('base64url');
