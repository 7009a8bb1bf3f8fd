import { createHmac } from 'node:crypto';

/** The client name of holdfast's own requests. A token file cannot use it. */
export const BUILT_IN_CLIENT = 'holdfast';

/**
 * The bearer token of holdfast's own requests: the first write of `holdfast start`, the dashboard
 * and drills. Whoever can derive it can also read the database passwords.
 * @param cookieSecret the service's `COOKIE_SECRET`
 */
export const builtInToken = (cookieSecret: string): string =>
  createHmac('sha256', `api-token:${cookieSecret}`).update(BUILT_IN_CLIENT).digest('base64url');
