import { setTimeout as sleep } from 'node:timers/promises';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { EPOCH_TABLE, OPERATOR_DATABASE } from '../../common/names.ts';
import { untilChange } from '../members/primary.ts';
import { CREATE_BARRIER_TABLE } from './barrier.ts';
import { GRANTS_TO_GATEWAY, ROUTINES } from './index.ts';
import { CREATE_LEASE_TABLE } from './leases.ts';
import { KEY_PLACEHOLDER, TICKET_KEY } from './sessions.ts';
import { CREATE_ZONE_MARKERS, LOG_TIME_ZONE } from './time-zone.ts';

const LIMITS = { deadlineMs: 10_000 };
const POLL_MS = 1000;
const ER_SP_ALREADY_EXISTS = 1304;

const EXISTING = `SELECT CONCAT(routine_schema, '.', routine_name) AS name
  FROM information_schema.routines WHERE routine_schema = '${OPERATOR_DATABASE}'`;

/**
 * Replaces the placeholder in a routine's CREATE statement with the secret key for authorizing the
 * use of GTID tags. The key is read back from the primary, because another installer running
 * concurrently might have stored a different key first.
 */
async function withKey(create: string, writes: Primary['writes']): Promise<string> {
  if (!create.includes(KEY_PLACEHOLDER)) return create;
  const { sets } = await writes.run(`SELECT ${TICKET_KEY}() AS secret`, [], LIMITS);
  return create.replace(KEY_PLACEHOLDER, String(sets[0]?.[0]?.['secret']));
}

async function createMissing({ writes }: Primary): Promise<void> {
  for (const create of [CREATE_BARRIER_TABLE, CREATE_LEASE_TABLE])
    await writes.run(create, [], LIMITS);
  const [rows = []] = (await writes.run(EXISTING, [], LIMITS)).sets;
  for (const [name, create] of Object.entries(ROUTINES)) {
    if (rows.some((row) => row['name'] === name)) continue;
    if (name === LOG_TIME_ZONE)
      for (const sql of CREATE_ZONE_MARKERS) await writes.run(sql, [], LIMITS);
    await writes.run(await withKey(create, writes), [], LIMITS).catch((error: unknown) => {
      if ((error as { readonly errno?: number }).errno !== ER_SP_ALREADY_EXISTS) throw error;
    });
  }
  for (const grant of GRANTS_TO_GATEWAY) await writes.run(grant, [], LIMITS);
}

/**
 * Whether the member is still the writable primary. If it is not, the procedures must be installed
 * again: a primary that is being demoted can report success for a commit that never replicated.
 */
async function isStillPrimary({ writes, epoch }: Primary): Promise<boolean> {
  const sql = `SELECT 1 FROM ${EPOCH_TABLE} WHERE epoch = ? AND NOT @@read_only AND NOT @@offline_mode`;
  return (await writes.run(sql, [epoch], LIMITS)).sets[0]?.length === 1;
}

/**
 * Creates the gateway's missing stored procedures on the primary. Safe to repeat after any failure,
 * and to run concurrently. A standby site gets them by replication.
 * @param topology must connect with the operator's account
 * @throws the MySQL driver's error if a statement fails
 */
export async function installProcedures(topology: Topology): Promise<void> {
  for (;;) {
    const primary = topology.primary();
    if (primary === undefined && topology.standbys().length > 0) return;
    if (primary === undefined) {
      await untilChange(topology, POLL_MS);
      continue;
    }
    await createMissing(primary);
    if (await isStillPrimary(primary)) return;
    await sleep(POLL_MS);
  }
}
