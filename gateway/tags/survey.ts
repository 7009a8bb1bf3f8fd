import { parseGtidSet, type GtidSet } from '../../common/gtid/set.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import type { Source } from '../decide/failover/commits.ts';
import { ConnectionLost } from '../errors.ts';
import { runOn } from '../members/primary.ts';
import { SURVEY } from '../procedures/leases.ts';

const QUERY_MS = 30_000;

/**
 * A snapshot of a primary's executed GTIDs, and of the GTID tags that sessions are using there.
 * Sessions share one snapshot, because taking it is slow when there are many tags.
 */
export interface Survey {
  readonly serverUuid: string;
  /** The tags of sessions that may still commit on this primary. */
  readonly marked: ReadonlySet<string>;
  readonly executed: GtidSet;
  /**
   * This gateway process's row in the lease table, which registers the running gateways. The row is
   * deleted if the process is presumed dead. A deleted row's ID is never reused.
   */
  readonly lease: { readonly id: string; readonly slot: number } | undefined;
}

/**
 * Reads the state of all GTID tags from the primary.
 * @throws ConnectionLost if the member is no longer the primary, or any error from {@link runOn}
 */
export async function takeSurvey(
  topology: Topology,
  primary: Primary,
  process: string,
): Promise<Survey> {
  const sql = `CALL ${SURVEY}(${primary.epoch}, '${process}')`;
  const { sets } = await runOn(topology, primary, sql, QUERY_MS);
  const [before, marks, gtids, after] = sets.map(([row]) => row);
  const id = after?.['lease'] ?? undefined;
  if (after?.['isPrimary'] !== 1 || id !== before?.['lease']) throw new ConnectionLost();
  return {
    serverUuid: primary.serverUuid,
    marked: new Set(JSON.parse(String(marks?.['tags'])) as string[] | null),
    executed: parseGtidSet(String(gtids?.['executed'])),
    lease: typeof id === 'string' ? { id, slot: Number(after['slot']) } : undefined,
  };
}

/**
 * Counts the primary's transactions with a given server UUID and GTID tag.
 * @returns undefined if their numbers have a gap
 */
export function commitsIn({ executed }: Survey, { serverUuid, tag }: Source): number | undefined {
  const [interval, next] = executed.get(`${serverUuid}:${tag}`) ?? [];
  if (interval === undefined) return 0;
  return interval.first === 1 && next === undefined ? interval.last : undefined;
}
