import { isUndecided } from '../../../data/migrate/cutover/attempt.ts';
import { Unavailable } from '../../../data/migrate/errors.ts';
import type { Operation } from '../operation.ts';
import { act } from './act.ts';
import { discover } from './discover.ts';
import { next, type Checkpoint, type MigrateAction, type Observed } from './next.ts';
import { findMigration } from './observe.ts';
import type { MigrateRequest } from './request.ts';

/**
 * Runs one `holdfast migrate` step, such as start or cutover. Between steps, a separate process
 * (the follower) keeps replicating, without blocking other maintenance operations.
 */
export const migrate: Operation<MigrateRequest, Observed, MigrateAction, Checkpoint> = {
  timeoutMs: 60_000,
  async observe({ installation, id, checkpoint, signal }) {
    const { value: logins } = await installation.migration.read();
    const known = {
      ...checkpoint,
      assigned: logins.assignment?.id,
      isStarting: logins.assignment?.id === id,
      canReopen: isUndecided(logins.attempt),
      hasReopened: logins.attempt?.stage === 'reopened',
    };
    try {
      return { ...known, found: await findMigration(installation, logins, signal) };
    } catch (error) {
      if (!(error instanceof Unavailable)) throw error;
      return { ...known, unavailable: error.message };
    }
  },
  next,
  act,
  discover,
};
