import {
  type DriverError,
  type Migration,
  type Row,
  type Topology,
  systemClock,
} from '../mysql-client/index.ts';
import { LIST_TRIGGERS, TRIGGERS_PROCEDURE, triggerNames, triggerTimes } from './cache/coverage.ts';
import * as resources from './resources.ts';

const QUERY_MS = 5000;
const RETRY_MS = 200;
const ER_SP_DOES_NOT_EXIST = 1305;

/**
 * Migrations that restore the change feed triggers of tables that have lost them, for example
 * through a dump made with `--skip-triggers`. Waits for a primary.
 */
export async function triggerRepairs(
  topology: Topology,
  signal: AbortSignal,
): Promise<readonly Migration[]> {
  const triggers = await listTriggers(topology, signal);
  return Object.values(resources)
    .filter(({ resource }) => triggerTimes(resource.name, triggers) === undefined)
    .map(({ resource: { name, migration } }) => ({
      name: `${name}-triggers-${new Date().toISOString()}`,
      statements: [
        TRIGGERS_PROCEDURE,
        // Drop the triggers first: RENAME TABLE may have left them on the old table, which the
        // migration does not lock.
        ...triggerNames(name).map((trigger) => `DROP TRIGGER IF EXISTS ${trigger}`),
        ...migration.statements,
      ],
    }));
}

async function listTriggers(topology: Topology, signal: AbortSignal): Promise<readonly Row[]> {
  for (;;) {
    const { pool } = await topology.waitForPrimary(signal);
    try {
      return (await pool.run(LIST_TRIGGERS, [], { deadlineMs: QUERY_MS, signal })).sets[0] ?? [];
    } catch (error) {
      if ((error as DriverError).errno === ER_SP_DOES_NOT_EXIST) return [];
      await systemClock.sleep(RETRY_MS, signal);
    }
  }
}
