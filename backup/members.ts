import { type GtidSet, parseGtidSet } from '../common/gtid/set.ts';
import type { MemberAddress } from '../common/mysql/members.ts';
import { DATABASE, EPOCH_CHANNEL, EPOCH_TABLE, USERS } from '../common/names.ts';
import { type Member, Pool } from '../mysql-client/connections.ts';
import type { Encryption } from '../mysql-client/encryption.ts';
import { variantOf } from './variant.ts';

/** What lets this process into the members. */
export interface Access {
  /** Passwords. */
  readonly service: string;
  readonly replication: string;
  /** For members with TLS. */
  readonly encryption: Encryption | undefined;
  /** Path of the file with their authority's certificate. */
  readonly caFile: string;
}

/** A member that lets clients in. */
export interface OpenMember {
  readonly member: Member;
  readonly uuid: string;
  readonly role: 'primary' | 'replica';
  readonly epoch: number;
  readonly executed: GtidSet;
  /** What its binlogs do not have any more. */
  readonly purged: GtidSet;
  /** See {@link variantOf}. */
  readonly variant: string;
}

/** For one answer, and for connecting where that is needed, ms. */
const TIMEOUT_MS = 2000;

const REQUEST = `SELECT @@global.gtid_executed AS executed, @@global.gtid_purged AS purged, epoch,
  server_uuid = @@global.server_uuid AND NOT @@global.read_only AS isPrimary,
  (SELECT SERVICE_STATE FROM performance_schema.replication_connection_status
    WHERE CHANNEL_NAME = '') AS receiver,
  (SELECT SSL_CA_PATH FROM performance_schema.replication_connection_configuration
    WHERE CHANNEL_NAME = '${EPOCH_CHANNEL}') AS mark, @@global.server_uuid AS uuid
  FROM ${EPOCH_TABLE}`;

/** Connects as the service does, with its rights: it reads, and goes when the member closes. */
export const poolOf = (member: MemberAddress, { service, encryption }: Access): Pool =>
  new Pool(
    { member, user: USERS.service, password: service, database: DATABASE, encryption },
    { size: 1 },
  );

/** The members that serve now. One that does not answer, or follows nobody, is left out. */
export async function openMembers(pools: readonly Pool[]): Promise<readonly OpenMember[]> {
  const asked = pools.map((pool) => ask(pool).catch(() => undefined));
  const open = (await Promise.all(asked)).filter((one) => one !== undefined);
  // A partitioned primary does not know that it was replaced.
  const latest = Math.max(...open.map(({ epoch }) => epoch));
  return open.filter(({ role, epoch }) => role === 'replica' || epoch === latest);
}

async function ask(pool: Pool): Promise<OpenMember | undefined> {
  const { sets } = await pool.run(REQUEST, [], { deadlineMs: TIMEOUT_MS });
  const row = sets[0]?.[0];
  const isPrimary = row?.['isPrimary'] === 1;
  if (row === undefined || (!isPrimary && row['receiver'] !== 'ON')) return undefined;
  return {
    member: pool.member,
    uuid: String(row['uuid']),
    role: isPrimary ? 'primary' : 'replica',
    epoch: Number(row['epoch']),
    executed: parseGtidSet(String(row['executed'])),
    purged: parseGtidSet(String(row['purged'])),
    variant: variantOf(typeof row['mark'] === 'string' ? row['mark'] : '', String(row['uuid'])),
  };
}
