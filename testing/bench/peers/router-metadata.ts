import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LOOPBACK } from '../../../common/names.ts';
import { argvOf, run } from '../../../common/system/run.ts';
import type { SqlSession } from '../../../drills/harness/sql.ts';
import { findRouter } from '../../../platform/local/programs/programs.ts';
import type { TestBed } from '../servers/test-bed.ts';
import type { Route } from './router.ts';
import { ADMIN } from './stock.ts';

/** A member's ports for the classic protocol and the X Protocol. */
export type Ports = Readonly<Record<'sql' | 'x', number>>;

export interface Group {
  /** The value of `group_replication_group_name`, a UUID. */
  readonly name: string;
  readonly ports: readonly Ports[];
}

/**
 * The statements that create the InnoDB Cluster metadata for MySQL Router, as MySQL Shell normally
 * would. The metadata only lists the members. Router gets their roles and states from Group
 * Replication.
 */
const metadataOf = ({ name, ports }: Group): readonly string[] => [
  'CREATE DATABASE mysql_innodb_cluster_metadata',
  'USE mysql_innodb_cluster_metadata',
  'CREATE VIEW schema_version AS SELECT 2 major, 2 minor, 0 patch',
  `CREATE VIEW v2_gr_clusters AS SELECT 1 cluster_id, 'bench' cluster_name, '${name}' group_name`,
  "CREATE VIEW v2_this_instance AS SELECT 1 cluster_id, 'bench' cluster_name, 'gr' cluster_type",
  "CREATE VIEW v2_router_options AS SELECT 1 router_id, '{}' router_options",
  'CREATE TABLE v2_cs_members (cluster_id INT PRIMARY KEY, clusterset_id INT)',
  `CREATE TABLE v2_routers (router_id INT PRIMARY KEY, router_name TEXT, address TEXT,
    attributes JSON, options JSON, version TEXT, last_check_in TIMESTAMP)`,
  `INSERT INTO v2_routers VALUES (1, 'bench', '${LOOPBACK}', '{}', '{}', NULL, NULL)`,
  `CREATE TABLE v2_instances (mysql_server_uuid CHAR(36) PRIMARY KEY, cluster_id INT,
    label TEXT, endpoint TEXT, xendpoint TEXT, attributes JSON)`,
  ...ports.map(
    ({ sql, x }) => `INSERT INTO v2_instances
      SELECT member_id, 1, member_id, '${LOOPBACK}:${sql}', '${LOOPBACK}:${x}', '{}'
      FROM performance_schema.replication_group_members WHERE member_port = ${sql}`,
  ),
];

/**
 * Configures MySQL Router to find the primary through its metadata cache. Group Replication
 * notifies Router of each new primary, so Router's polling interval does not delay a failover.
 * @param root a session on the primary
 */
export async function metadataRoute(
  testBed: TestBed,
  root: SqlSession,
  group: Group,
): Promise<Route> {
  for (const statement of metadataOf(group)) await root.query(statement);
  const path = (name: string): string => join(testBed.directory('router-state'), name);
  const state = {
    'group-replication-id': group.name,
    'cluster-metadata-servers': group.ports.map(({ sql }) => `mysql://${LOOPBACK}:${sql}`),
  };
  writeFileSync(path('state.json'), JSON.stringify({ version: '1.0.0', 'metadata-cache': state }));
  const { keyring } = await testBed.find(findRouter);
  const files = [`--master-key-file=${path('key')}`, path('keyring')];
  await run(argvOf(keyring, ['init', ...files]));
  await run(argvOf(keyring, ['set', ...files, ADMIN.user, 'password', ADMIN.password]));
  return {
    destinations: 'metadata-cache://bench/?role=PRIMARY',
    options: `keyring_path = ${path('keyring')}
master_key_path = ${path('key')}
dynamic_state = ${path('state.json')}

[metadata_cache:bench]
cluster_type = gr
router_id = 1
user = ${ADMIN.user}
metadata_cluster = bench
ttl = 0.5
use_gr_notifications = 1`,
  };
}
