import { OPERATOR_DATABASE } from '../common/names.ts';
import type { Topology } from '../mysql-client/topology.ts';
import { GRANT_TO_GATEWAY, PROCEDURES } from './procedures.ts';

const STATEMENT_MS = 10_000;

const EXISTING = `SELECT CONCAT(routine_schema, '.', routine_name) AS name
  FROM information_schema.routines WHERE routine_schema = '${OPERATOR_DATABASE}'`;

/**
 * Creates the missing procedures on the primary. It is safe to repeat after any failure.
 * @param topology logged in with the operator's account
 * @throws the driver's error
 */
export async function installProcedures(topology: Topology, signal: AbortSignal): Promise<void> {
  const { writes } = await topology.waitForPrimary(signal);
  const limits = { deadlineMs: STATEMENT_MS, signal };
  const [rows = []] = (await writes.run(EXISTING, [], limits)).sets;
  for (const [name, create] of Object.entries(PROCEDURES))
    if (!rows.some((row) => row['name'] === name)) await writes.run(create, [], limits);
  await writes.run(GRANT_TO_GATEWAY, [], limits);
}
