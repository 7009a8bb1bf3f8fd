import { TWO_SITES_TABLE } from '../../common/mysql/sites.ts';
import { errnoOf } from '../members/primary.ts';
import { ERRNO } from '../protocol/constants.ts';

/**
 * Whether the installation is one of two sites.
 * @param run runs a query on a member
 * @throws the errors of `run`
 */
export const hasOtherSite = (run: (sql: string) => Promise<unknown>): Promise<boolean> =>
  run(`TABLE ${TWO_SITES_TABLE}`).then(
    () => true,
    (error: unknown) => (errnoOf(error) === ERRNO.noSuchTable ? false : Promise.reject(error)),
  );
