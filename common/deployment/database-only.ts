import { Problem } from '../errors/problem.ts';

/**
 * Builds the error for a command that needs the API in a database-only installation.
 * @param what the command, such as `holdfast seed`
 */
export const needsApi = (what: string): Problem =>
  new Problem(
    `${what} needs the API (Koa, Redis and nginx), which this installation does not run. ` +
      'To add it, set databaseOnly to false: see docs/guides/configuration.md.',
    { code: 'OPERATION_REFUSED' },
  );
