import { type Position, hasTagged, withTagged } from '../../common/mysql-client/index.ts';

/** The primary's `gtid_owned` and `gtid_executed`, read in this order. */
interface GtidState {
  /**
   * The GTIDs that are being committed, such as `uuid:17#45:18#46` or `uuid:tag:3#47`. Each
   * transaction number is followed by `#` and its thread ID.
   */
  readonly owned: string;
  readonly executed: string;
}

/**
 * The replication position that the primary will reach when its in-flight commits complete.
 * @param position the replication position that corresponds to the GTID set `executed`
 */
export function withCommitting(position: Position, { owned, executed }: GtidState): Position {
  let { n, tagged = 0 } = position;
  for (const [, tag, entries = ''] of owned.matchAll(/(?::([a-z_]\w*))?((?::\d+#\d+)+)/gi)) {
    for (const [, digits] of entries.matchAll(/:(\d+)#/g)) {
      const number = Number(digits);
      if (tag === undefined) n = Math.max(n, number);
      else if (!hasTagged(executed, position.serverUuid, tag, number)) tagged += 1;
    }
  }
  return withTagged({ ...position, n }, tagged);
}
