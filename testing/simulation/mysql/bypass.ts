import { parseGtidSet } from '../../../common/gtid/set.ts';
import type { ModelMember, Handler } from '../model.ts';
import { Violation } from '../violation.ts';
import { Gtids } from './gtids.ts';
import { OK } from './protocol.ts';

/* Models the ways in which root can bypass replication after SET ROLE, as in MySQL 9.7.4. */

const FOREIGN_GTIDS = 'ffffffff-0000-0000-0000-000000000000:1-3';

/** Records who set a variable in variables_info, which mysqld keeps until it exits. */
function noteSet({ mysqld, system }: ModelMember, variable: string): void {
  const at = new Date(system.timeline.now).toISOString();
  mysqld?.variablesInfo.unshift({ variable, at, user: 'root', host: 'localhost' });
}

/** Models a write with sql_log_bin = 0, which leaves no trace in any GTID set. */
export function writeUnlogged(member: ModelMember): void {
  if (member.mysqld === undefined) return;
  member.disk.hasUnlogged = true;
  noteSet(member, 'sql_log_bin');
}

/**
 * Checks that wiping a member does not delete the only copy of unlogged rows.
 * @throws Violation
 */
export function checkUnloggedStays(victim: ModelMember): void {
  const { members, checks } = victim.system;
  const isOnlyCopy = members.every((one) => one.disk.hasUnlogged === (one === victim));
  if (!isOnlyCopy || checks.unlogged === 'discarded') return;
  throw new Violation('no last copy is wiped', `${victim.name} is wiped with its unlogged rows`);
}

function declare({ disk }: ModelMember, text: string): void {
  const gtids = new Gtids(parseGtidSet(text));
  disk.purged = disk.purged.union(gtids);
  disk.executed = disk.executed.union(gtids);
}

/**
 * Adds foreign GTIDs to gtid_purged. Connected replicas continue, but a replica that connects later
 * without these GTIDs is refused.
 */
export function declareGtids(member: ModelMember): void {
  if (member.mysqld === undefined) return;
  declare(member, FOREIGN_GTIDS);
  noteSet(member, 'gtid_purged');
}

/** Simulates the operator's `SET GLOBAL gtid_purged = '+…'` statement. */
export const addPurged: Handler = ({ member }, _, { values, done }) => {
  declare(member, String(values[0]).slice(1));
  done(OK);
};

/**
 * Models RESET BINARY LOGS AND GTIDS: the rows remain, and GTIDs restart at 1. Replicas stay
 * connected but receive nothing more, because their dump threads wait at a position that no longer
 * exists.
 */
export function resetGtids({ disk, mysqld }: ModelMember): void {
  if (mysqld === undefined) return;
  disk.executed = disk.purged = new Gtids();
  disk.purgedUntil = disk.log.length;
  for (const stream of mysqld.replication.streams.values()) stream.sent = Infinity;
}

/**
 * Delivers an acknowledgment that a replica sent before the primary ran RESET BINARY LOGS AND
 * GTIDS. The reset restarts binary log positions, so the old position appears to acknowledge every
 * new commit. Commits then no longer wait for a replica.
 */
export function receiveStaleAck({ mysqld }: ModelMember): void {
  if (mysqld === undefined) return;
  mysqld.hasStaleAck = true;
  mysqld.release();
}
