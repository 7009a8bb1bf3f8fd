import { type GtidSet, parseGtidSet } from '../../../common/gtid/set.ts';
import { type Member, Pool } from '../../../common/mysql-client/connections/connections.ts';
import type { Encryption } from '../../../common/mysql-client/connections/encryption.ts';
import type { MemberAddress } from '../../../common/mysql/members.ts';
import { readMark, STORED_MARK } from '../../../common/mysql/unlogged-mark.ts';
import { DATABASE, EPOCH_TABLE, USERS } from '../../../common/names.ts';
import { type ReplaySettings, SETTINGS_COLUMNS, settingsIn } from '../restore/replay-settings.ts';
import { variantOf } from './variant.ts';

/** The credentials and TLS settings for connecting to the members. */
export interface Access {
  /** The passwords of the service and replication accounts. */
  readonly service: string;
  readonly replication: string;
  /** Undefined if the members do not use TLS. */
  readonly encryption: Encryption | undefined;
  /** The path of the CA certificate that verifies the members. */
  readonly caFile: string;
}

/** The state of a member that accepts client connections. */
export interface OpenMember {
  readonly member: Member;
  readonly uuid: string;
  readonly role: 'primary' | 'replica';
  readonly epoch: number;
  readonly executed: GtidSet;
  /** `gtid_purged`: the transactions that are no longer in the member's binlogs. */
  readonly purged: GtidSet;
  /**
   * Identifies the changes that the member may have received outside the binlog. See {@link
   * variantOf}.
   */
  readonly variant: string;
  /** When a replica was last found to differ from this member, in Unix milliseconds; else 0. */
  readonly differedAt?: number;
  readonly settings: ReplaySettings;
}

/** The timeout for polling one member, including the time to connect. */
const TIMEOUT_MS = 2000;

const STATE_QUERY = `SELECT @@global.gtid_executed AS executed, @@global.gtid_purged AS purged, epoch,
  server_uuid = @@global.server_uuid AND NOT @@global.read_only AS isPrimary,
  (SELECT SERVICE_STATE FROM performance_schema.replication_connection_status
    WHERE CHANNEL_NAME = '') AS receiver,
  ${STORED_MARK} AS mark, @@global.server_uuid AS uuid,
  ${SETTINGS_COLUMNS}
  FROM ${EPOCH_TABLE}`;

/**
 * Creates a connection pool for polling a member. The pool logs in with the API's unprivileged
 * account, so a member that goes offline disconnects the pool along with the other clients.
 */
export const poolOf = (member: MemberAddress, { service, encryption }: Access): Pool =>
  new Pool(
    { member, user: USERS.service, password: service, database: DATABASE, encryption },
    { size: 1 },
  );

/**
 * Polls the members. Omits those that do not respond, and replicas that are not replicating.
 * @param onResponse called for each member that responds, even if it is omitted
 */
export async function openMembers(
  pools: readonly Pool[],
  onResponse: () => void = () => undefined,
): Promise<readonly OpenMember[]> {
  const polls = pools.map((pool) => poll(pool, onResponse).catch(() => undefined));
  const open = (await Promise.all(polls)).filter((one) => one !== undefined);
  // Ignore a primary with an old epoch. During a network partition, such a primary may not know
  // that it has been replaced.
  const latest = Math.max(...open.map(({ epoch }) => epoch));
  return open.filter(({ role, epoch }) => role === 'replica' || epoch === latest);
}

async function poll(pool: Pool, onResponse: () => void): Promise<OpenMember | undefined> {
  const { sets } = await pool.run(STATE_QUERY, [], { deadlineMs: TIMEOUT_MS });
  onResponse();
  const row = sets[0]?.[0];
  const isPrimary = row?.['isPrimary'] === 1;
  if (row === undefined || (!isPrimary && row['receiver'] !== 'ON')) return undefined;
  const [mark, uuid] = [typeof row['mark'] === 'string' ? row['mark'] : '', String(row['uuid'])];
  return {
    member: pool.member,
    uuid,
    role: isPrimary ? 'primary' : 'replica',
    epoch: Number(row['epoch']),
    executed: parseGtidSet(String(row['executed'])),
    purged: parseGtidSet(String(row['purged'])),
    settings: settingsIn(row),
    variant: variantOf(mark, uuid),
    differedAt: Date.parse(readMark(mark, uuid).differedAt ?? '') || 0,
  };
}
